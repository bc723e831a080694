package testnet

import (
	"bytes"
	"testing"
	"time"

	"holon/crdt/state"
)

// These tests keep what holon costs a small machine, in counts that no noise moves. Each bound is a little above what is counted today.

// cost is what all nodes together have done for a while.
type cost struct{ steps, frames, bytes, syncs int }

func (s *stage) costOf(do func()) (c cost) {
	syncs := func() (sum int) {
		for _, n := range s.nodes {
			sum += n.disk.syncs
		}
		return sum
	}
	s.net.tap = func(_, _ *Node, frame []byte) { c.frames, c.bytes = c.frames+1, c.bytes+len(frame) }
	stepsBefore, syncsBefore := s.Counts.Steps, syncs()
	do()
	s.net.tap, c.steps, c.syncs = nil, s.Counts.Steps-stepsBefore, syncs()-syncsBefore
	return c
}

func (c cost) per(n int) cost {
	return cost{c.steps / n, c.frames / n, c.bytes / n, (c.syncs + n - 1) / n}
}

func (c cost) exceeds(most cost) bool {
	return c.steps > most.steps || c.frames > most.frames || c.bytes > most.bytes || c.syncs > most.syncs
}

func TestWhatAnIdleMinuteCostsANode(t *testing.T) {
	for name, c := range map[string]struct {
		cfg  Config
		most cost
	}{
		"three on a LAN":  {Config{Nodes: 3, Votes: true}, cost{steps: 820, frames: 410, bytes: 31_000}},
		"seven with edge": {Config{Nodes: 7, Votes: true, Edge: true}, cost{steps: 180, frames: 30, bytes: 850}},
	} {
		t.Run(name, func(t *testing.T) {
			const minutes = 5
			s := newStageOf(t, c.cfg)
			s.Run(2 * time.Minute)
			if got := s.costOf(func() { s.Run(minutes * time.Minute) }).per(minutes * c.cfg.Nodes); got.exceeds(c.most) {
				t.Errorf("it takes %+v, want at most %+v", got, c.most)
			}
		})
	}
}

func TestWhatACreateCostsThreeNodes(t *testing.T) {
	const creates = 20
	s := newStageOf(t, Config{Nodes: 3, Votes: true, Edge: true}) // with few probes among the frames
	s.Run(time.Minute)
	got := s.costOf(func() {
		for i := range creates {
			s.rivals.take(s.node(1), state.MakeKey(state.ConfigMaps, "default", string(rune('a'+i))), false, func(bool) {})
			s.Run(50 * time.Millisecond)
		}
	}).per(creates)
	if most := (cost{steps: 7, frames: 5, bytes: 450, syncs: 3}); got.exceeds(most) {
		t.Errorf("one takes %+v, want at most %+v", got, most)
	}
}

func TestARenewedLeaseSparesTheDisksOfNodesThatDoNotVote(t *testing.T) {
	const renewals = 330 // eleven minutes
	s := newVotingStage(t, 4)
	key, holder, voter, other := s.lock(), s.node(1), s.node(2), s.node(4)
	s.Run(5 * time.Second)
	renew := func(times int) {
		for range times {
			s.rivals.renew(holder, key)
			s.Run(2 * time.Second)
		}
	}
	shows := func(n *Node, path string) []byte { return n.seen[key].Live().Registers[path].Value }
	stores := func(n *Node, path string) []byte { return n.disk.record(key).Live().Registers[path].Value }

	renew(1) // gives the Lease its spec
	before := []int{holder.disk.syncs, voter.disk.syncs, other.disk.syncs}
	renew(renewals)
	for i, most := range []int{3*renewals + 2, 2*renewals + 1, 1} {
		if n := []*Node{holder, voter, other}[i]; n.disk.syncs-before[i] > most {
			t.Errorf("%s has synced %d times, want at most %d", n.name, n.disk.syncs-before[i], most)
		}
	}
	if last := shows(holder, renewPath); !bytes.Equal(shows(other, renewPath), last) || stores(other, renewPath) == nil {
		t.Errorf("after %s, %s shows %s and has stored %s", last, other.name, shows(other, renewPath), stores(other, renewPath))
	}

	s.crash(other, true)
	other.start()
	s.within(5*time.Second, "it has the renewals again", func() bool { return bytes.Equal(shows(other, renewPath), shows(holder, renewPath)) })

	s.rivals.take(voter, key, false, func(bool) {})
	s.within(time.Second, "another holder is stored at once", func() bool { return bytes.HasPrefix(stores(other, holderPath), []byte(`"n2`)) })
}

func TestASparingClusterStillNoticesFaults(t *testing.T) {
	sees := func(n, other *Node) bool {
		for _, m := range n.core.View().Members {
			if m.Name == other.name {
				return m.State != "unreachable"
			}
		}
		return false
	}
	for i := range 7 {
		s := newStageOf(t, Config{Nodes: 7, Edge: true})
		s.Run(time.Minute + time.Duration(i)*time.Second)
		lost, witness := s.nodes[i], s.nodes[(i+3)%7]
		s.crash(lost, true)
		s.within(30*time.Second, lost.name+" is unreachable", func() bool { return !sees(witness, lost) })
	}
}

func TestASparingNodeThatWasPausedSoonHasItsMajorityAgain(t *testing.T) {
	s := newStageOf(t, Config{Nodes: 9, Edge: true})
	s.Run(2 * time.Minute)
	n := s.node(1)
	n.paused, n.pausedAt = true, s.now
	s.Run(4 * time.Second)
	n.resume()
	s.Run(100 * time.Millisecond)
	if n.core.View().Majority {
		t.Fatal("it believes what it knew before the pause")
	}
	s.within(2*time.Second, "it has a majority", func() bool { return n.core.View().Majority })
}
