package workload

import (
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/rollout"
	"holon/scheduler"
)

// replicaSet is ReplicaSets and ReplicationControllers: a number of interchangeable pods. The other kinds
// embed it, and replace what they do differently.
type replicaSet struct{}

func (replicaSet) Traits() Traits { return Traits{} }

func (replicaSet) PodName(w *state.Workload, _ state.SlotID, _ string, run state.RunID) string {
	return state.PodName(w.Name, run)
}

func (replicaSet) Slots(c *Cluster, _ *scheduler.View, w *state.Workload) []state.Slot {
	if w.Paused && c.pausedRevision(w) == "" {
		return nil // as long as it has rolled out nothing
	}
	slots := make([]state.Slot, 0, w.Replicas)
	for index := w.First; index < w.First+state.SlotIndex(w.Replicas); index++ {
		if w.Counts(index) { // a Job leaves out what is done, or not due yet
			slots = append(slots, c.Catalog.Slot(w, index))
		}
	}
	return slots
}

func (replicaSet) Wants(_ *Cluster, _ *scheduler.View, w *state.Workload, index state.SlotIndex) bool {
	return w.Counts(index)
}

func (replicaSet) FirstRevision(c *Cluster, w *state.Workload, _ state.SlotIndex) string {
	if w.Paused {
		return c.pausedRevision(w)
	}
	return w.Revision
}

func (replicaSet) Place(_ *Cluster, view *scheduler.View, w *state.Workload, slots []state.Slot) scheduler.Plan {
	return scheduler.Place(view, w, slots)
}

func (replicaSet) Advance(c *Cluster, view *scheduler.View, w *state.Workload, slots []state.Slot, placed *scheduler.Plan) (actions []step.Action) {
	for _, next := range rollout.Next(w, slots, sight{c, w, view, placed}) {
		actions = append(actions, setRun(w, next.Slot, next.Run))
	}
	return slices.Concat(actions, c.rename(w, slots), c.forgetRevisions(w))
}

func (replicaSet) Evicted(*Cluster, *state.Workload, *state.Slot, state.RunID, string) map[string][]byte {
	return nil
}

func (replicaSet) Show(c *Cluster, _ *scheduler.View, w *state.Workload, sum *Summary, d Display) {
	t := &sum.Total
	showAs(c, d, w, state.Counts{Placed: t.Placed, Ready: t.Ready, Available: t.Available}, state.ReplicasFace)
}
