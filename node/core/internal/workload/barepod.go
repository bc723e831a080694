package workload

import (
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/scheduler"
)

// barePod is a Pod that no controller owns. It has one slot and no rollout.
type barePod struct{ replicaSet }

func (barePod) Traits() Traits { return Traits{IsPod: true} }

func (barePod) PodName(w *state.Workload, _ state.SlotID, _ string, _ state.RunID) string {
	return w.Name
}

func (barePod) Advance(*Cluster, *scheduler.View, *state.Workload, []state.Slot, *scheduler.Plan) []step.Action {
	return nil
}

func (barePod) Evicted(_ *Cluster, _ *state.Slot, _ state.RunID, why string) map[string][]byte {
	return map[string][]byte{state.PodEvicted: state.EncodeRegister(why), state.PodEnded: state.EncodeRegister(state.Failed)}
}

// Show has nothing to add to the pod.
func (barePod) Show(*Cluster, *scheduler.View, *state.Workload, *Summary, Display) {}
