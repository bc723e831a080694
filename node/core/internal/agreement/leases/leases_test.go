package leases

import (
	"testing"

	"holon/crdt/state"
	"holon/node/core/internal/agreement/referee"
	"holon/node/core/internal/agreement/votes"
	"holon/node/core/internal/parttest"
)

// After a recovery the registers are empty, and the voters take a Lease over from the record of whoever asks first.
func TestALaggingRecordDoesNotBringBackADeletedLease(t *testing.T) {
	n, lagging := parttest.New(t, 1), parttest.New(t, 1)
	empty := func(string, func(string, []byte) error) error { return nil }
	v, err := votes.New(n.Env, n.Roster, n.Catalog, votes.Config{Peer: "p0", Replica: n.Env.Records.ID(), Votes: true}, empty)
	if err != nil {
		t.Fatal(err)
	}
	n.Parts = []parttest.Part{v}
	n.Idle()
	n.Settle(0)

	// ask makes a request to the one voter, with the records of a node.
	key := parttest.Key(state.Leases, "lock")
	ask := func(from *parttest.Node, w *Write) (answer *Lease) {
		t.Helper()
		answered := false
		New(from.Env, from.Roster, from.Catalog, v, referee.New(from.Env, from.Roster, referee.Config{}), 1).begin(key, w, func(l *Lease, err error) {
			if answer, answered = l, true; err != nil {
				t.Fatal(err)
			}
		})
		if n.Settle(0); !answered {
			t.Fatal("the voter does not answer")
		}
		return answer
	}

	const held = "spec: {holderIdentity: a}"
	uid := n.Apply(key, held)
	if lagging.Apply(key, held) != uid {
		t.Fatal("the two nodes have different Leases")
	}
	if l := ask(n, nil); l == nil || l.UID != uid {
		t.Fatalf("the voter has taken over %+v", l)
	}
	ask(n, &Write{Delete: true, UID: uid})
	if l := ask(lagging, nil); l != nil || lagging.Env.Records.Record(key).Live() != nil {
		t.Errorf("the deleted Lease is back: %+v", l)
	}
}
