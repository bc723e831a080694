package workload

import (
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core/internal/step"
	"holon/scheduler"
)

// barePod is a Pod that no controller owns. It has one slot and no rollout.
type barePod struct{ replicaSet }

func (barePod) Traits() Traits { return Traits{IsPod: true} }

func (barePod) PodName(w *state.Workload, _ state.SlotID, _ string, _ state.RunID) string {
	return w.Name
}

// Advance deletes a Pod that a NoExecute taint drives from its node, unless it may run elsewhere.
func (barePod) Advance(c *Cluster, view *scheduler.View, w *state.Workload, slots []state.Slot, _ *scheduler.Plan) []step.Action {
	if len(slots) == 0 || w.StandIn || w.Roams || !view.Leaves(w, slots[0].Home.Node) || !c.Catalog.Follows(defaults.Preemption) {
		return nil
	}
	return []step.Action{expel{c, w, slots[0]}}
}

type expel struct {
	cluster *Cluster
	pod     *state.Workload
	slot    state.Slot
}

func (a expel) String() string { return "expel " + string(a.pod.Key) }

func (a expel) Apply(env *step.Env) error {
	why := "deleted because it does not tolerate a NoExecute taint of " + a.slot.Home.Node
	env.Info(a.pod.Key, "TaintManagerEviction", "%s", why)
	return a.cluster.Disrupt(a.pod, &a.slot, "", state.TaintedAway, why)
}

func (barePod) Evicted(_ *Cluster, _ *state.Workload, _ *state.Slot, _ state.RunID, why string) map[string][]byte {
	return map[string][]byte{state.PodEvicted: state.EncodeRegister(why), state.PodEnded: state.EncodeRegister(state.Failed)}
}

// Show has nothing to add to the pod.
func (barePod) Show(*Cluster, *scheduler.View, *state.Workload, *Summary, Display) {}
