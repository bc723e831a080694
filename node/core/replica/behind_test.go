package replica

import (
	"testing"
	"time"

	"holon/crdt"
)

func TestOnlyALastingLagIsCalledBehind(t *testing.T) {
	for name, c := range map[string]struct {
		pull    int           // seconds that each takes; the peer writes all the while
		stopped time.Duration // this node, in the first second
		changes int           // of the verdict
	}{
		"a busy cluster":              {pull: 20},
		"a node that was suspended":   {pull: 20, stopped: time.Hour},
		"a link that barely keeps up": {pull: 70, changes: 1},
	} {
		r := memory{}.boot(t, 1)
		r.peers = company{"p"}
		var theirs, cover crdt.Context
		changes, was := 0, r.Behind()
		for second := range 600 {
			theirs.Add(crdt.Dot{Replica: crdt.ReplicaID{2}, Counter: uint64(second + 1)})
			if r.owe("p", new(theirs.Clone())); second%c.pull == 0 {
				r.store.context.Union(cover)
				r.repay("p")
				cover = theirs.Clone()
			}
			if r.now += time.Second; second == 0 {
				r.now += c.stopped
			}
			if r.tickDebts(); r.Behind() != was {
				changes, was = changes+1, r.Behind()
			}
		}
		if changes != c.changes {
			t.Errorf("%s: the verdict has changed %d times, want %d", name, changes, c.changes)
		}
	}
}
