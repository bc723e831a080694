package testnet

import (
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/testnet/testenv"
)

// label puts the nodes into zones, one letter for each.
func (s *stage) label(zones string) {
	for i, zone := range strings.Split(zones, "") {
		s.node(1).setZone(s.node(i+1).name, zone)
	}
}

func (s *stage) votersAre(names string) func() bool {
	return func() bool { return s.voters(s.node(1)) == names && len(s.node(1).core.View().Quorum.Next) == 0 }
}

func TestVotersFollowTheZones(t *testing.T) {
	s := newVotingStage(t, 6)
	holder, starts := s.holder(), s.Counts.FencedStarts
	s.node(1).followZones()
	s.label("aaabbc")
	s.within(30*time.Second, "n6 takes over", s.votersAre("n1 n2 n4 n5 n6"))
	s.always(time.Minute, "they stay", s.votersAre("n1 n2 n4 n5 n6"))
	if s.holder() != holder || s.Counts.FencedStarts != starts {
		t.Error("the move has ended a run")
	}
	s.split([]int{1, 2, 3}, []int{4, 5, 6})
	s.Run(2 * simTerm)
	if h := s.holder(); h == nil || h.serial < s.node(4).serial {
		t.Error("the other two zones do not grant the lease")
	}
}

// In each of these the voters are n1 to n3, and n4 would be a better one than n2.
func TestAVoteMovesOnlyWhenAllIsWell(t *testing.T) {
	for name, c := range map[string]struct{ hinder, mend func(*stage) }{
		"the default is not adopted": {nil, func(s *stage) { s.node(1).followZones() }},
		"a member is old": {
			func(s *stage) { s.downgrade(3, state.ZonesLevel-1) },
			func(s *stage) { s.downgrade(3, state.Level) },
		},
		"a voter is away": {
			func(s *stage) { s.crash(s.node(3), true) },
			func(s *stage) { s.node(3).start() },
		},
		"the new voter is drained": {
			func(s *stage) { s.node(1).drainOf("n4") },
			func(s *stage) { s.node(1).cordon("n4", false) },
		},
		"its label keeps changing": {
			func(s *stage) {
				for range 4 {
					s.label("aabc")
					s.always(15*time.Second, "the voters stay", s.votersAre("n1 n2 n3"))
					s.label("aabb")
					s.Run(time.Second)
				}
			},
			func(s *stage) { s.label("aabc") },
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newVotingStage(t, 4)
			if s.label("aabc"); c.hinder != nil {
				s.node(1).followZones()
				c.hinder(s)
			}
			s.always(time.Minute, "the voters stay", s.votersAre("n1 n2 n3"))
			c.mend(s)
			s.within(time.Minute, "n4 takes over", s.votersAre("n1 n3 n4"))
		})
	}
}

// There are zones enough for a move even among the four voters that are left.
func TestNoVoteMovesWhileAVoterIsAway(t *testing.T) {
	s := newVotingStage(t, 7)
	s.node(1).followZones()
	s.label("aaabbcd")
	s.crash(s.node(5), true)
	s.always(time.Minute, "the voters stay", s.votersAre("n1 n2 n3 n4 n5"))
}

func TestAMoveOutlivesTheLossOfAnyNode(t *testing.T) {
	for lost := 1; lost <= 4; lost++ {
		s := newVotingStage(t, 4)
		s.node(1).followZones()
		s.label("aabc")
		for end := s.now + time.Minute; len(s.node(1).core.View().Quorum.Next) == 0; s.Run(time.Millisecond) {
			if s.now > end {
				t.Fatal("no move has begun")
			}
		}
		s.crash(s.node(lost), true)
		s.Run(3 * simTerm)
		if q := s.node(lost%4 + 1).core.View().Quorum; !q.InReach || len(q.Next) > 0 || s.holder() == nil {
			t.Errorf("without n%d the voters are %+v, and the pod runs: %v", lost, q, s.holder() != nil)
		}
	}
}

func TestACopyFollowsTheZones(t *testing.T) {
	v := newVault(t, 3, nil)
	primary, spare, other := v.cast()
	v.label("aaa")
	v.node(1).setZone(other.name, "b")
	v.settlesOn(time.Minute, primary, other)
	v.label("aaa")
	v.node(1).setZone(spare.name, "b")
	v.settlesOn(time.Minute, primary, spare)
}

func TestHistoriesWithZones(t *testing.T) {
	testenv.Need(t, testenv.Hours, testenv.FullSpeed)
	for s := range uint64(12) {
		playOrFail(t, historyOf(t, 1+s, "zones,agreement"))
	}
}
