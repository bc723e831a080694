package core

import (
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/frame"
	"holon/p2p"
)

// After a sleep a member does not count until it is heard, and from that Step on it
// does, though its word changes nothing else (seed 2668 of the histories).
func TestAWordAfterASleepCountsAtOnce(t *testing.T) {
	const sleptMin, sleptDrain = 3 * time.Second, time.Second
	c := newSpreader(t)
	for name, peer := range map[string]p2p.PeerID{"n1": "p1", "n2": "p2"} {
		c.roster.Assume(state.Member{Name: name, Peer: string(peer)}, 0)
	}
	majority := func(at time.Duration, ev Event) bool {
		c.Step(at, ev)
		return c.plan.View().Majority
	}
	if !majority(time.Second, Woke{}) {
		t.Fatal("two of two are no majority")
	}
	if majority(time.Second+2*sleptMin, Woke{}) {
		t.Fatal("a member counts that was last heard before this node slept")
	}
	if !majority(time.Second+2*sleptMin+2*sleptDrain, Received{From: "p2", Frame: []byte{frame.StatusAsk}}) {
		t.Fatal("a member does not count although it was heard")
	}
}
