package problems

import (
	"testing"

	"holon/crdt/state"
	"holon/node/core"
)

func TestAMovedDataDirectoryLeadsToOneCommand(t *testing.T) {
	c := newCluster(t)
	c.View.Quorum.Voters = []core.VoterView{{Name: "n2", Lost: true}}
	c.node(2).Status.Conditions = []state.Condition{{Type: state.DataMoved, True: true}}
	c.volume(core.VolumeNeedsPromotion, "it is a copy", state.ReplicaBehind, state.ReplicaBehind)
	c.find()
	c.Now = c.Now.Add(mountPatience)
	list := c.find()
	for _, p := range list {
		if p.Command != "holon node moved n2" || p.ID != "node/n2/moved" && p.CausedBy != "node/n2/moved" {
			t.Errorf("%s is caused by %q, and leads to %q", p.ID, p.CausedBy, p.Command)
		}
	}
	if len(list) == 0 {
		t.Error("there is no problem")
	}
}
