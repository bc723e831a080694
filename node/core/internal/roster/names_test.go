package roster_test

import (
	"testing"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/parttest"
	"holon/p2p/swim"
)

// A machine that joins again through a member that lags behind gets an older stamp than its former self,
// which would count towards the majority in its place for ever.
func TestADeadMachineIsEvictedOnceALiveOneHasItsName(t *testing.T) {
	n := parttest.New(t, 3)
	n.Roster.Assume(state.Member{Name: "n2", Peer: "former", Born: crdt.Stamp{Time: 9}}, n.Env.Now)
	n.Roster.Observe(swim.Change{ID: "former", To: swim.Unreachable})
	n.Roster.Step()
	for peer, want := range map[string]bool{"former": true, "p2": false} {
		key := state.MakeKey(state.Members, "", peer)
		if m, _, err := state.DecodeMember(key, n.Env.Records.Record(key)); err != nil || m.Left != want {
			t.Errorf("%s has left: %v, want %v (%v)", peer, m.Left, want, err)
		}
	}
}
