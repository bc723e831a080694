package workload_test

import (
	"testing"

	"holon/crdt/state"
	"holon/node/core/internal/parttest"
)

// Its node reports the stop a moment later. Until then a client would count two pods for one slot.
func TestAPodLeavesAsSoonAsItsRevisionIsOver(t *testing.T) {
	n := parttest.New(t, 1)
	w := n.Workload(state.Deployments, "web", 1)
	s := n.Home(w, 0, "n0")
	for revision, leaves := range map[string]bool{w.Revision: false, "earlier": true} {
		run := state.RunStatus{Slot: s.ID, Run: s.RunID(revision, "n0"), Revision: revision}
		if f := n.Cluster.Face(w, s.ID, "n0", &run); f.Leaves != leaves {
			t.Errorf("the pod of revision %s leaves: %v", revision, f.Leaves)
		}
	}
}
