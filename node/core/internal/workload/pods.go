package workload

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
)

// PodName names the pod that shows a run.
func PodName(w *state.Workload, slot state.SlotID, revision string, run state.RunID) string {
	return Of(w).PodName(w, slot, revision, run)
}

// PodUID is the UID of the Pod object that shows a run: the object's own for a
// bare pod.
func PodUID(w *state.Workload, slot state.SlotID, run state.RunID) string {
	if TraitsOf(w).IsPod {
		return w.ObjectUID.String()
	}
	return state.PodUID(slot, run).String()
}

// DefaultGrace is the grace period of a pod that names none.
const DefaultGrace = 30 * time.Second

// Grace is how long the pods of a template may take to end.
func Grace(template *corev1.PodTemplateSpec) time.Duration {
	if s := template.Spec.TerminationGracePeriodSeconds; s != nil {
		return time.Duration(*s) * time.Second
	}
	return DefaultGrace
}

// Face describes the pod of a run, except for Spec and Ends, which depend on what was shown before.
func (c *Cluster) Face(w *state.Workload, slot state.SlotID, node string, r *state.RunStatus) state.PodFace {
	r = withheld(w, r)
	f := state.PodFace{
		Workload: w, Slot: slot, Run: r.Run, Revision: r.Revision, Name: PodName(w, slot, r.Revision, r.Run),
		UID: PodUID(w, slot, r.Run), Node: node, Status: r, Template: c.Catalog.Template(w.UID, r.Revision),
		NodeLost: node != "" && !c.Roster.Live(node),
	}
	if f.Template != nil {
		f.Priority = c.Catalog.Priority(&f.Template.Spec)
	}
	if s := c.Statuses.Of(node); s != nil {
		f.HostIP = s.HostIP
	}
	if TraitsOf(w).IsPod {
		f.Kept, _ = w.Object["status"].(map[string]any)
	} else {
		m := c.Catalog.PodMeta(f.UID)
		f.Labels, f.Notes, f.Kept = m.Labels, m.Annotations, m.Status
	}
	return f
}

// Isolated reports whether a NetworkPolicy selects a new pod of a slot; w is nil if it is gone.
func (c *Cluster) Isolated(w *state.Workload, slot state.SlotID, revision string) bool {
	if w == nil || len(c.Catalog.Policies(w.Namespace)) == 0 {
		return false
	}
	face := state.PodFace{Workload: w, Slot: slot, Revision: revision, Template: c.Catalog.Template(w.UID, revision)}
	if TraitsOf(w).Ordinal {
		face.Name = state.SetPodName(w.Name, slot.Index)
	}
	return face.SelectedBy(c.Catalog.Policies(w.Namespace))
}

// AllIsolated is for the scheduler, which treats the slots of a workload alike. A policy that picks single pods by their
// index is left to admission.
func (c *Cluster) AllIsolated(w *state.Workload) bool {
	at := func(index state.SlotIndex) bool {
		return c.Isolated(w, state.SlotID{Workload: w.UID, Index: index}, w.Revision)
	}
	return at(w.First) && at(w.First+1)
}
