package storage

import (
	"testing"

	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// gapped are records that have got a write before an earlier one.
type gapped struct{ step.Records }

func (gapped) Overtaken() bool { return true }

// The missing write may be a volume or a claim, with which the other nodes pair them differently.
func TestTheFirstPodWaitsForWritesThatAreKnownToBeMissing(t *testing.T) {
	for name, c := range map[string]struct {
		class         string
		volume, waits bool
	}{
		"a claim that has a user's volume":    {class: "manual", volume: true, waits: true},
		"a claim whose class has no volume":   {class: "manual", waits: true},
		"a claim whose volume holon provides": {class: state.LocalClass},
	} {
		t.Run(name, func(t *testing.T) {
			n, st := newStorage(t)
			n.Apply(data, "spec: {storageClassName: "+c.class+"}")
			if c.volume {
				n.Apply(state.MakeKey(state.Volumes, "", "disk"),
					"spec: {storageClassName: manual, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /mnt}}")
			}
			n.Settle(0)
			if paired := st.pairs.Volume[data] != nil; paired != c.volume {
				t.Fatalf("it has a volume: %v", paired)
			}
			waits := func() bool { return st.PairingEnds(newPod) > n.Env.Now }
			if n.Settle(unpairedFor); waits() {
				t.Error("it waits though nothing is missing")
			}
			if n.Env.Records = (gapped{n.Env.Records}); waits() != c.waits {
				t.Errorf("while a write is missing it waits: %v, want %v", waits(), c.waits)
			}
			if n.Settle(gapPatience); waits() {
				t.Error("it still waits for a write that may never come")
			}
		})
	}
}
