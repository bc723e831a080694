package testnet

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
)

const (
	thinRate  = 64_000 // bits a second
	thinDelay = 300 * time.Millisecond
)

// prices writes ConfigMaps of a size at n1, and returns their keys.
func (s *stage) prices(count, size int) (keys []state.Key) {
	for i := range count {
		keys = append(keys, state.MakeKey(state.ConfigMaps, "default", fmt.Sprint("prices-", i)))
		s.put(s.node(1), keys[i], map[string]any{"data": map[string]any{"list": strings.Repeat("x", size)}})
	}
	return keys
}

func (n *Node) hasAll(keys []state.Key) bool {
	return !slices.ContainsFunc(keys, func(key state.Key) bool { return n.seen[key] == nil })
}

// behind lists the nodes that say that they are, as n1 hears it.
func (s *stage) behind() (names string) {
	for _, m := range s.node(1).core.View().Members {
		if m.Status != nil && slices.ContainsFunc(m.Status.Troubles, func(t state.Trouble) bool { return t.Reason == "NodeBehind" }) {
			names += m.Name
		}
	}
	return names
}

// noneWasLost fails if any node has called another unreachable since an instant.
func (s *stage) noneWasLost(since time.Duration) {
	s.t.Helper()
	for _, f := range s.facts.list {
		if f.at >= since && f.Reason == "NodeUnreachable" {
			s.t.Errorf("after %v, %s says: %s", f.at-since, f.node, f.Message)
		}
	}
}

func TestANodeCatchesUpOverAThinLink(t *testing.T) {
	for name, test := range map[string]struct {
		cfg         Config
		count, size int
		away        bool
	}{
		"many records from one peer":    {Config{Nodes: 2, Edge: true}, 40, 10_000, true},
		"many records from two peers":   {Config{Nodes: 3, Edge: true}, 40, 10_000, true},
		"one that takes 50 s":           {Config{Nodes: 3, Edge: true}, 1, 400_000, true},
		"one that is written meanwhile": {Config{Nodes: 3, Edge: true}, 1, 400_000, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStageOf(t, test.cfg)
			shop := s.node(test.cfg.Nodes)
			if test.away {
				s.crash(shop, false)
			}
			link := s.net.narrow(shop, thinRate, thinDelay)
			keys := s.prices(test.count, test.size)
			if test.away {
				shop.start()
			}
			began := s.now
			s.within(100*time.Second, "it has caught up", func() bool { return shop.hasAll(keys) })
			s.Run(10 * time.Second)
			if missing := test.count * test.size; link.down.carried > missing*5/4 {
				t.Errorf("%d bytes were sent for %d that were missing", link.down.carried, missing)
			}
			s.noneWasLost(began)
		})
	}
}

// TCP delivers nothing while it recovers a lost packet, which on a thin link can take many seconds.
func TestARecordIsNotSentAgainAfterAStall(t *testing.T) {
	const size = 300_000
	s := newStageOf(t, Config{Nodes: 3, Edge: true})
	shop := s.node(3)
	s.crash(shop, false)
	link, keys := s.net.narrow(shop, thinRate, thinDelay), s.prices(1, size)
	shop.start()
	s.within(time.Minute, "a third has been sent", func() bool { return link.down.carried > size/3 })
	link.down.stall = 15 * time.Second
	s.within(3*time.Minute, "it has caught up", func() bool { return shop.hasAll(keys) })
	s.Run(time.Minute)
	if link.down.carried > size*3/2 {
		t.Errorf("%d bytes were sent for %d that were missing", link.down.carried, size)
	}
}

// With the profile for a LAN, a verdict takes 2 s, and here all pings and acks of n1 wait 25 s behind one frame.
func TestALongFrameKillsNobody(t *testing.T) {
	s := newStage(t, 2)
	s.net.narrow(s.node(2), thinRate, time.Millisecond)
	began, keys := s.now, s.prices(1, 200_000)
	s.within(40*time.Second, "the record has arrived", func() bool {
		if m := s.node(1).core.View().Members[1]; m.State != "alive" {
			t.Fatalf("n1 takes %s for %s", m.Name, m.State)
		}
		return s.node(2).hasAll(keys)
	})
	s.noneWasLost(began)
}

func TestALostChunkIsAskedForAgain(t *testing.T) {
	s := newStage(t, 2)
	s.crash(s.node(2), false)
	keys, chunks := s.prices(20, 10_000), 0
	s.net.filter = func(_ *Node, frame []byte) bool {
		if core.IsChunk(frame) && len(core.RecordsIn(frame)) > 0 {
			chunks++
			return chunks != 2
		}
		return true
	}
	s.node(2).start()
	s.within(5*time.Second, "it has caught up", func() bool { return s.node(2).hasAll(keys) })
}

func TestANodeThatStaysBehindSaysSo(t *testing.T) {
	s := newStageOf(t, Config{Nodes: 2, Edge: true})
	s.net.filter = func(_ *Node, frame []byte) bool { return len(frame) < 1400 } // the MTU has fallen
	s.prices(1, 2000)
	s.always(55*time.Second, "nothing is said yet", func() bool { return s.behind() == "" })
	s.within(30*time.Second, "n2 is behind, and n1 is not", func() bool { return s.behind() == "n2" })
	s.always(time.Minute, "that stays so", func() bool { return s.behind() == "n2" })
	s.net.filter = nil
	s.within(20*time.Second, "it is over", func() bool { return s.behind() == "" })
}

func TestARecordCrossesAThinLinkOnceForATurn(t *testing.T) {
	const size = 40_000
	s := newStageOf(t, Config{Nodes: 2, Edge: true, Votes: true})
	keys := s.prices(4, size)
	s.Run(10 * time.Second)
	link := s.net.narrow(s.node(2), thinRate, thinDelay)
	for _, key := range keys { // n1 is the referee of two, and has to get their results back
		answered := false
		s.rivals.forget() // none of them has a holder yet
		s.rivals.take(s.node(2), key, false, func(bool) { answered = true })
		s.within(time.Minute, "the write is answered", func() bool { return answered })
		s.Run(15 * time.Second)
	}
	// Those two with their turns, all four as any write spreads, and less than one for all else.
	if most := 7 * size; link.up.carried > most {
		t.Errorf("%d bytes were sent, want at most %d", link.up.carried, most)
	}
}

func TestLocksAndLeasesWorkOnSlowDisks(t *testing.T) {
	s := newVotingStage(t, 3)
	s.node(1).put(deployment("once0"), annotated(valid.AtMostOnceAnnotation, "true")) // the shortest term is too short for such disks
	s.Run(2 * simTerm)
	key, holder := s.lock(), s.holder()
	for _, n := range s.nodes {
		n.disk.slow = time.Second
	}
	busy := func() { // so that each disk is always in the middle of a sync
		if s.now%(500*time.Millisecond) < 10*time.Millisecond {
			s.node(1).put(state.MakeKey(state.ConfigMaps, "default", "busy"), map[string]any{"data": map[string]any{"at": s.now.String()}})
		}
	}
	answered, won := false, false
	s.rivals.take(s.node(1), key, false, func(w bool) { answered, won = true, w })
	s.within(30*time.Second, "the write of the lock is answered", func() bool { busy(); return answered })
	if !won {
		t.Error("the lock was not written")
	}
	s.always(2*valid.TermDefault, "the pod keeps its lease", func() bool { busy(); return s.holder() == holder })
}
