package problems

import (
	"testing"

	"holon/crdt/state"
	"holon/node/core"
	"holon/node/disk"
	"holon/node/internal/shell/object"
	"holon/node/internal/volume/gauge"
)

const dataFiles = "persistentvolumeclaims/shop/data/files"

func TestAFlawOfAFileSystemNamesTheClaimAndTheNextStep(t *testing.T) {
	c := newCluster(t)
	for kind, want := range map[string]string{
		disk.NearlyFull: "warning " + dataFiles + ` <> Volume shop/data is nearly full ... holon patch pvc/data -p '{"spec":{"resources":{"requests":{"storage":"32Mi"}}}}' -n shop`,
		disk.Full:       "critical " + dataFiles + " <> Volume shop/data is full ... holon patch pvc/data",
		disk.ReadOnly:   "critical " + dataFiles + " <> Volume shop/data is read-only ... holon volume repair shop/data",
	} {
		v := c.volume(core.VolumeHealthy, "", state.ReplicaPrimary, state.ReplicaCurrent)
		v.Size, v.Flaw = 16<<20, state.Flaw{Kind: kind, Why: "why"}
		if c.has(want); object.Replicated(v).Health != kind {
			t.Errorf("a volume that is %s is shown as %s", kind, object.Replicated(v).Health)
		}
	}
	c.volume(core.VolumeWaiting, "why", state.ReplicaPrimary, state.ReplicaCurrent).Flaw = state.Flaw{Kind: disk.Damaged, Why: "why"}
	c.Now = c.Now.Add(mountPatience)
	c.has("critical " + dataFiles + " <> Volume shop/data has a damaged file system ... holon volume repair shop/data")

	c.View.Replicated = nil
	c.node(2).Status.Troubles = []state.Trouble{{Reason: "VolumeFull", About: state.MakeKey(state.Claims, "shop", "data"), Text: gauge.OnSharedDisk + "why"}}
	c.has("critical " + dataFiles + " <> Volume shop/data is full ... 'df -i' on n2")
}
