package workload

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
)

// PodName names the pod that shows a run.
func PodName(w *state.Workload, s *state.Slot, revision string, run state.RunID) string {
	if s.Taken.Run == run && run != "" {
		return s.Taken.Name
	}
	return Of(w).PodName(w, s.ID, revision, run)
}

// PodUID is the UID of the Pod object that shows a run: the object's own for a
// bare pod.
func PodUID(w *state.Workload, s *state.Slot, run state.RunID) string {
	switch {
	case s.Taken.Run != "" && (s.Taken.Run == run || TraitsOf(w).IsPod):
		return s.Taken.UID
	case TraitsOf(w).IsPod:
		return w.ObjectUID.String()
	}
	return state.PodUID(s.ID, run).String()
}

// PodTemplate is what the pod of a run is to be now, and the generation of that; nil if it has not arrived here.
func (c *Cluster) PodTemplate(w *state.Workload, s *state.Slot, revision string, run state.RunID) (*corev1.PodTemplateSpec, int64) {
	t := c.Catalog.Template(w.UID, revision)
	switch {
	case w.Bare():
		return t, max(w.Generation, 1)
	case !c.Catalog.Amended(w.Namespace):
		return t, 1
	}
	uid := PodUID(w, s, run)
	return c.Catalog.AmendedTemplate(w.Namespace, uid, t), c.Catalog.Amendment(w.Namespace, uid).Generation()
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
	s := c.Catalog.Slot(w, slot.Index)
	f := state.PodFace{
		Workload: w, Slot: slot, Run: r.Run, Revision: r.Revision, Name: PodName(w, &s, r.Revision, r.Run),
		UID: PodUID(w, &s, r.Run), Node: node, Status: r, ReplicaSet: c.Catalog.Revisions(w.UID)[r.Revision].Adopted,
		NodeLost: node != "" && !c.Roster.Live(node),
	}
	moved := node != s.Home.Node && node != s.StandIn.Node
	superseded := r.Revision != s.Run.Revision && r.Revision != s.Run.Prev && r.Revision != w.Revision
	f.Leaves = !w.Bare() && !f.NodeLost && s.Home.Node != "" && (moved || superseded)
	if f.Template, _ = c.PodTemplate(w, &s, r.Revision, r.Run); f.Template != nil {
		f.Priority = c.Catalog.Priority(&f.Template.Spec)
	}
	if s := c.Statuses.Of(node); s != nil {
		f.HostIP = s.HostIP
	}
	if TraitsOf(w).IsPod {
		f.Kept, _ = w.Object["status"].(map[string]any)
	} else if a := c.Catalog.Amendment(w.Namespace, f.UID); a != nil {
		f.Amendment, f.Labels, f.Notes, f.Kept = a, a.Labels, a.Annotations, a.Status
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
