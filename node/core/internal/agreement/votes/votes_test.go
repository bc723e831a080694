package votes_test

import (
	"slices"
	"testing"
	"time"

	"holon/node/core/internal/agreement/votes"
	"holon/node/core/internal/parttest"
	"holon/p2p/quorum"
)

// A node that has just joined may hear of the voters before it has the record of any other member.
func TestOnlyAPersonRecoversTheVoters(t *testing.T) {
	n := parttest.New(t, 1)
	empty := func(string, func(string, []byte) error) error { return nil }
	v, err := votes.New(n.Env, n.Roster, n.Catalog, votes.Config{Peer: "p0", Replica: n.Env.Records.ID(), Votes: true}, empty)
	if err != nil {
		t.Fatal(err)
	}
	n.Parts = []parttest.Part{v}
	n.Idle()
	v.Machine().Found(n.Env.Now, []quorum.Seat{{Node: "p1", Disk: "d1"}})
	n.Settle(0)
	n.Settle(time.Hour)
	if view := v.View(); view.Recoveries != 0 || view.InReach || len(view.Voters) != 1 {
		t.Fatalf("unasked, the voters are %+v", view)
	}
	if names, err := v.Recover(false); err != nil || !slices.Equal(names, []string{"n0"}) {
		t.Fatalf("a recovery chooses %v: %v", names, err)
	}
	n.Settle(0)
	if view := v.View(); view.Recoveries != 1 || !view.InReach {
		t.Errorf("after a recovery the voters are %+v", view)
	}
}
