package testnet

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
)

// newVotingStage has a Deployment of one pod that runs at most once.
func newVotingStage(t *testing.T, nodes int) *stage {
	s := newStageOf(t, Config{Nodes: nodes, Votes: true})
	s.agreement.putOnce(s.node(1), "once0")
	s.Run(100 * time.Millisecond)
	s.node(1).put(state.MakeKey(state.Deployments, "default", "once0"), map[string]any{"spec": map[string]any{"replicas": int64(1)}})
	s.Run(3 * time.Second)
	return s
}

// holder is the node that runs it; nil if none does.
func (s *stage) holder() *Node {
	for _, n := range s.nodes {
		for _, p := range n.host.Statuses(s.now) {
			if alive(&p) {
				return n
			}
		}
	}
	return nil
}

func (s *stage) voters(n *Node) string {
	var names []string
	for _, v := range n.core.View().Quorum.Voters {
		names = append(names, v.Name)
	}
	return strings.Join(names, " ")
}

func TestAPodThatRunsAtMostOnceFailsOver(t *testing.T) {
	for name, fault := range map[string]func(*stage, *Node){
		"cut":           func(s *stage, n *Node) { s.net.isolate(n) },
		"power cut":     func(s *stage, n *Node) { s.crash(n, true) },
		"killed daemon": func(s *stage, n *Node) { s.crash(n, false) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newVotingStage(t, 3)
			first := s.holder()
			fault(s, first)
			s.within(simTerm+time.Second, "another node runs it", func() bool { return s.holder() != nil && s.holder() != first })
		})
	}
}

func TestALeaseIsRenewedWithoutTheDisk(t *testing.T) {
	s := newVotingStage(t, 3)
	s.Run(10 * time.Second)
	holder, before := s.holder(), s.node(1).disk.copy()
	s.always(time.Minute, "it runs on", func() bool { return s.holder() == holder })
	for key, value := range s.node(1).disk.pairs {
		if strings.HasPrefix(key, "q/") && !slices.Equal(value, before.pairs[key]) {
			t.Errorf("%s was written", key)
		}
	}
}

// With two nodes there is one voter, so this restarts a holder that votes, a holder that does not, and the voter of another.
func TestAPlannedRestartEndsNoRun(t *testing.T) {
	for _, at := range []int{1, 2} {
		s := newVotingStage(t, 2)
		s.node(1).drainOf(s.node(3 - at).name)
		s.within(time.Minute, "it runs where it is wanted", func() bool { return s.holder() == s.node(at) })
		s.Run(time.Second)
		starts := s.Counts.FencedStarts
		for _, n := range s.nodes {
			done := false
			s.within(time.Second, "the leases are lengthened", func() bool {
				n.ask(core.Lengthen{Own: true}, func(ack core.Ack) { done = ack.Err == nil })
				return done
			})
			n.must(core.Restarting{For: 30 * time.Second})
			s.Run(300 * time.Millisecond)
			s.crash(n, false)
			s.Run(4 * simTerm)
			n.start()
			s.Run(time.Minute)
		}
		if held := s.guards.on(s.node(at)).guards; s.Counts.FencedStarts != starts || s.holder() != s.node(at) || held[0].Term != simTerm {
			t.Errorf("on n%d: %d more starts, and the lease is %+v", at, s.Counts.FencedStarts-starts, held)
		}
	}
}

func TestVotersFollowTheMembers(t *testing.T) {
	s := newVotingStage(t, 4)
	if got := s.voters(s.node(4)); got != "n1 n2 n3" {
		t.Fatalf("the voters are %s", got)
	}
	s.crash(s.node(2), true)
	s.always(9*time.Minute, "a voter that is away keeps its vote", func() bool { return s.voters(s.node(1)) == "n1 n2 n3" })
	s.within(2*time.Minute, "n4 takes over", func() bool { return s.voters(s.node(1)) == "n1 n3 n4" })
	s.node(1).must(core.EvictMember{Member: "n2", Gone: true})
	holder := s.holder()
	for _, n := range []*Node{s.node(1), s.node(3)} {
		done := false
		s.within(5*time.Second, n.name+" resigns", func() bool {
			n.ask(core.Resign{}, func(ack core.Ack) { done = ack.Err == nil })
			return done
		})
	}
	s.within(time.Second, "only n4 votes", func() bool { return s.voters(s.node(4)) == "n4" })
	s.always(3*simTerm, "the pod has run all along", func() bool { return s.holder() == holder })
}

func TestLostVotersAreRecovered(t *testing.T) {
	s := newVotingStage(t, 3)
	var ack core.Ack
	recoverOn := func(n *Node) {
		n.ask(core.RecoverQuorum{}, func(a core.Ack) { ack = a })
		s.Run(time.Second)
	}
	if recoverOn(s.node(3)); !errors.Is(ack.Err, core.ErrInvalid) {
		t.Fatalf("a recovery with all voters in reach: %v", ack.Err)
	}
	s.crash(s.node(1), true)
	s.crash(s.node(2), true)
	s.Run(2 * simTerm)
	if recoverOn(s.node(3)); ack.Err != nil || !slices.Equal(ack.Voters, []string{"n3"}) {
		t.Fatalf("the voters are %v: %v", ack.Voters, ack.Err)
	}
	s.always(valid.TermMax-time.Second, "earlier leases may still run", func() bool { return s.holder() == nil })
	s.within(10*time.Second, "it runs again", func() bool { return s.holder() == s.node(3) })
	if fence := s.guards.fences["once0/0"].fence; fence != 1<<32+1 {
		t.Errorf("the fence is %d", fence)
	}
}

func TestADueTimeIsNotStartedAgain(t *testing.T) {
	s := newStageOf(t, Config{Nodes: 3, Votes: true})
	s.clocks.tell()
	s.agreement.putOnce(s.node(1), "once-cron")
	s.within(2*time.Minute, "a Job starts", func() bool { return s.holder() != nil })
	first := s.holder()
	s.crash(first, true)
	other := s.nodes[(first.index+1)%3]
	s.within(3*simTerm, "the Job fails", func() bool {
		for key, rec := range other.seen {
			if w, _ := state.DecodeWorkload(key, rec); w != nil && w.Job != nil {
				return w.Job.State == state.JobFailed
			}
		}
		return false
	})
	s.within(time.Minute, "the next one starts", func() bool { return s.Counts.FencedStarts == 2 })
}

func TestACreateOutlivesItsReferee(t *testing.T) {
	s := newStageOf(t, Config{Nodes: 3, Votes: true})
	s.Run(5 * time.Second)
	s.crash(s.node(3), true)
	const names = 20
	made := 0
	for i := range names {
		for _, n := range s.nodes[:2] {
			s.rivals.take(n, state.MakeKey(state.ConfigMaps, "default", string(rune('a'+i))), false, func(won bool) {
				if won {
					made++
				}
			})
		}
	}
	if s.Run(4 * time.Second); made != names || s.Counts.RacesLost != names {
		t.Errorf("of %d names, %d were made and %d refused", names, made, s.Counts.RacesLost)
	}
}

func TestASideWithoutAMajorityGrantsNoLease(t *testing.T) {
	s := newStageOf(t, Config{Nodes: 3, Votes: true})
	namespace, key := state.MakeKey(state.Namespaces, "", "default"), state.MakeKey(state.Leases, "default", "leader")
	s.node(1).put(namespace, annotated(valid.LeaseAnnotation, valid.LeaseMajority))
	s.Run(time.Second)
	take := func(n *Node) (won bool) {
		s.rivals.take(n, key, false, func(w bool) { won = w })
		s.Run(4 * time.Second)
		return won
	}
	take(s.node(1))
	s.net.isolate(s.node(1))
	if take(s.node(1)) || !take(s.node(2)) {
		t.Fatal("the wrong side has granted it")
	}
	s.node(1).ask(core.ReadLease{Key: key}, func(ack core.Ack) {
		if !errors.Is(ack.Err, core.ErrNoQuorum) || !strings.Contains(ack.Err.Error(), "cannot reach n2, n3") || !strings.Contains(ack.Err.Error(), "=each-side") {
			t.Errorf("the refusal is: %v", ack.Err)
		}
	})
	s.node(1).put(namespace, annotated(valid.LeaseAnnotation, valid.LeaseEachSide))
	s.Run(time.Second)
	if s.rivals.forget(); !take(s.node(1)) {
		t.Error("the advice does not help")
	}
}

func TestANodeCatchesUpWhenAsked(t *testing.T) {
	s := newStageOf(t, Config{Nodes: 3})
	key, shown := state.MakeKey(state.ConfigMaps, "default", "news"), false
	s.cfg.Loss = 1
	s.node(1).put(key, map[string]any{"data": map[string]any{"a": "b"}})
	s.Run(10 * time.Millisecond)
	s.cfg.Loss = 0
	s.node(2).ask(core.CatchUp{}, func(ack core.Ack) { shown = ack.Err == nil && s.node(2).seen[key] != nil })
	if s.Run(50 * time.Millisecond); !shown {
		t.Error("n2 has answered without what n1 has, or not at all")
	}
}

// cutOffHolder isolates the node that runs the pod just after it has lengthened its lease, and returns the others.
func (s *stage) cutOffHolder() (others []*Node) {
	holder := s.holder()
	holder.ask(core.Lengthen{Own: true}, func(core.Ack) {})
	s.Run(time.Second)
	s.net.isolate(holder)
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n *Node) bool { return n == holder })
}

// lock makes a Lease that is a lock.
func (s *stage) lock() state.Key {
	key := state.MakeKey(state.Leases, "default", "leader")
	s.node(1).put(state.MakeKey(state.Namespaces, "", "default"), annotated(valid.LeaseAnnotation, valid.LeaseMajority))
	s.Run(time.Second)
	s.rivals.elect(s.node(1), key)
	s.Run(time.Second)
	return key
}

// handOver has the three voters give their votes to n4, and returns as soon as it knows.
func (s *stage) handOver() {
	for _, n := range s.nodes[:3] {
		n.ask(core.Resign{}, func(core.Ack) {})
	}
	s.within(3*time.Second, "only n4 votes", func() bool { return s.voters(s.node(4)) == "n4" })
}

// ambushes are what shows the bugs that random histories of this length seldom do. Each plays on four nodes, of which three vote.
var ambushes = map[Bug]func(s *stage){
	NoRestartWait: func(s *stage) {
		for _, n := range s.cutOffHolder() {
			s.crash(n, false)
			n.start()
		}
	},
	AnyDisk: func(s *stage) {
		for _, n := range s.cutOffHolder() {
			s.crash(n, true)
			maps.DeleteFunc(n.disk.pairs, func(key string, _ []byte) bool { return strings.HasPrefix(key, "q/r/") })
			n.doubt = "it has lost writes"
			n.start()
		}
	},
	NoCalm: func(s *stage) {
		others := s.cutOffHolder()
		s.crash(others[0], true)
		s.crash(others[1], true)
		s.Run(simTerm)
		others[2].must(core.RecoverQuorum{})
	},
	NoJoint: func(s *stage) {
		key := s.lock()
		s.handOver()
		s.rivals.elect(s.node(4), key)
	},
	NoCarryWait: func(s *stage) { // the new voter has never heard from the holder
		s.node(1).drainOf("n4")
		s.Run(3 * simTerm)
		holder := s.holder()
		holder.ask(core.Lengthen{Own: true}, func(core.Ack) {})
		s.Run(time.Second)
		s.handOver()
		s.net.isolate(holder)
	},
	AnyEpoch: func(s *stage) { // the copy of a Lease arrives once more, after it was deleted and forgotten
		key, next := s.lock(), s.node(4)
		var again []func()
		s.net.tap = func(from, to *Node, frame []byte) {
			if to == next {
				again = append(again, func() { to.deliver(from.peer, frame) })
			}
		}
		s.handOver()
		s.Run(time.Second)
		s.net.tap = nil
		s.net.isolate(s.node(1)) // whose record would tell it of the deletion
		s.rivals.take(next, key, true, func(bool) {})
		s.Run(100 * time.Millisecond)
		for _, deliver := range again {
			deliver()
		}
		s.Run(20 * time.Millisecond)
		s.net.heal()
		s.rivals.elect(s.node(1), key)
	},
	NoWriteBack: func(s *stage) { // only n1 has accepted a value, and n2 reads it there
		key, n1, n2, n3 := s.lock(), s.node(1), s.node(2), s.node(3)
		first := n1.seen[key].Live().Registers[holderPath].Value
		s.net.tap = func(from, _ *Node, frame []byte) {
			if bytes.Contains(frame, []byte("n1-2")) {
				s.net.isolate(from)
			}
		}
		s.rivals.take(n1, key, false, func(bool) {})
		s.Run(100 * time.Millisecond)
		s.net.tap = nil
		s.crash(n1, false)
		s.net.heal()
		s.net.isolate(n3)
		n1.start()
		s.Run(simTerm)
		n2.ask(core.ReadLease{Key: key}, func(ack core.Ack) {
			s.rivals.replaced[string(first)] = ack.Err == nil && !bytes.Equal(ack.Lease.Fields[holderPath], first)
		})
		s.Run(time.Second)
		s.net.heal()
		s.net.isolate(n1)
		s.Run(simTerm)
		s.rivals.elect(n3, key)
	},
	CountAfter: func(s *stage) { // the answers to a renewal wait for a daemon that is stopped
		holder := s.holder()
		lease := s.guards.on(holder).guards[0]
		s.net.tap = func(from, _ *Node, frame []byte) {
			if from == holder && !holder.paused && bytes.Contains(frame, []byte(lease.Name)) {
				holder.paused, holder.pausedAt = true, s.now
			}
		}
		s.within(simTerm, "a renewal", func() bool { return holder.paused })
		s.net.tap = nil
		s.Run(simTerm / 2)
		s.net.isolate(holder)
		holder.resume()
	},
	LateKill: func(s *stage) {
		for range 8 { // a guard is not always slow enough
			s.crash(s.holder(), false)
			s.Run(2 * simTerm)
			s.recover()
			s.Run(2 * simTerm)
		}
	},
}

func TestEachRuleOfTheVotersIsNeeded(t *testing.T) {
	for bug, ambush := range ambushes {
		for _, planted := range []Bug{NoBug, bug} {
			s := &stage{t: t, World: New(Config{Seed: 7, Nodes: 4, DelayMax: 2 * time.Millisecond, SyncMax: 2 * time.Millisecond, Votes: true, Bug: planted})}
			s.Run(5 * time.Second)
			s.agreement.putOnce(s.node(1), "once0")
			s.Run(3 * time.Second)
			ambush(s)
			s.Run(3 * simTerm)
			bad := s.Violations()
			if caught := slices.ContainsFunc(bad, func(b string) bool { return strings.Contains(b, bug.Rule()) }); planted == NoBug && len(bad) > 0 || planted == bug && !caught {
				t.Errorf("the ambush for %s finds %q with the bug %q", bug, bad, planted)
			}
		}
	}
}
