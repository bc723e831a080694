package run

import (
	"testing"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/storage"
	"holon/runtime"
)

// A pod goes on with the volume of a deleted claim. If that is unmounted the pod has lost its files, and no claim leads to it any more.
func TestAPodStopsWhenTheVolumeOfItsDeletedClaimIsUnmounted(t *testing.T) {
	volume := state.FoundedBy("pvc-"+crdt.UID{7}.String(), "p0")
	for name, test := range map[string]struct{ before, after map[string]storage.Image }{
		"while it runs":            {map[string]storage.Image{volume: {Usable: true, Mounted: true}}, map[string]storage.Image{volume: {Usable: true}}},
		"and gone at a first look": {nil, map[string]storage.Image{}},
	} {
		t.Run(name, func(t *testing.T) {
			n, rn := bootRunner(t, 1)
			rn.storage.Observe([]string{volume})
			rn.storage.SetImages(test.before)
			w := n.Workload(state.Deployments, "db", 1, "spec: {template: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: gone}}]}}}")
			n.Home(w, 0, "n0")
			pod := leftRunning(n, w, 0)[0]
			pod.Claims = map[string]string{"v": volume}
			rn.Observe([]runtime.Status{pod})
			orders(t, n, rn, 0)

			rn.storage.SetImages(test.after)
			orders(t, n, rn, 0, Stop)
		})
	}
}
