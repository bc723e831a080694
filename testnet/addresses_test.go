package testnet

import (
	"testing"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
)

// After a change of address, a node recreates a workload's pods one at a time. If a backup keeps the first one stopped, the second
// should not wait for it, because it is unreachable at its old address anyway.
func TestAPodThatABackupHoldsDoesNotKeepOthersOnALostAddress(t *testing.T) {
	s := newStageOf(t, Config{Nodes: 1, Moves: true})
	n, set, spec := s.node(1), state.MakeKey(state.StatefulSets, "default", "db"), claiming("")
	delete(spec, "volumes")
	spec["containers"].([]any)[0].(map[string]any)["image"], spec["terminationGracePeriodSeconds"] = "stubborn", int64(20)
	s.put(n, set, map[string]any{"spec": map[string]any{
		"replicas": int64(2), "podManagementPolicy": "Parallel", "template": map[string]any{"spec": spec},
		"volumeClaimTemplates": []any{map[string]any{
			"metadata": map[string]any{"name": "data", "annotations": map[string]any{valid.BackupModeAnnotation: "stop"}},
			"spec":     map[string]any{"accessModes": []any{"ReadWriteOnce"}, "resources": map[string]any{"requests": map[string]any{"storage": "1Gi"}}},
		}},
	}})
	s.put(n, state.MakeKey(state.BackupTargets, "", "b"), targetSpec("b", true))
	s.within(10*time.Second, "two pods", s.whole(set, 2))
	s.Run(time.Minute)

	n.place.moves++
	n.tellHost()
	s.within(time.Second, "the first pod is told to stop", func() bool { return s.Counts.MadeAnew == 1 })
	for run := range n.place.anew {
		s.put(n, state.MakeKey(state.VolumeSnapshots, "default", "s"), map[string]any{
			"spec": map[string]any{"source": map[string]any{"persistentVolumeClaimName": "data-" + n.specs[run].Name}},
		})
	}
	s.within(10*time.Second, "the second is, while the first still stops", func() bool { return s.Counts.MadeAnew == 2 })
	s.within(2*time.Minute, "both have the new address", func() bool {
		pods := s.running(set)
		return len(pods) == 2 && s.addresses.made(n, &pods[0].Status) && s.addresses.made(n, &pods[1].Status)
	})
}
