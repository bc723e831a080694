package core

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/runtime"
)

// needs is what a run takes of a node: a function of its template and of whether
// pods share the node's address.
type needs struct {
	template      *corev1.PodTemplateSpec // nil: not known yet
	hostPortsOnly bool
	requests      state.Resources
	ports         []state.HostPort
}

// taken is what the runs that are in take of this node.
type taken struct {
	used  state.Resources
	ports []state.HostPort
}

func newNeeds(template *corev1.PodTemplateSpec, hostPortsOnly bool) needs {
	return needs{template, hostPortsOnly, state.Requests(&template.Spec), state.HostPorts(&template.Spec, hostPortsOnly)}
}

func (c *Core) needsOf(r *run) *needs {
	shared := c.host.Runtime.HostPortsOnly
	if n := &r.needs; n.template != r.template || n.hostPortsOnly != shared {
		*n = newNeeds(r.template, shared)
	}
	return &r.needs
}

func (t *taken) book(n *needs) {
	t.used = t.used.Add(n.requests)
	t.ports = append(t.ports, n.ports...)
}

// needsOfStranger is what a pod without a run takes: what it was booked with when it was
// made, and else what the records tell of such a pod.
func (c *Core) needsOfStranger(id state.RunID) *needs {
	n := c.needsOf(&run{template: c.strangersTemplate(id)})
	if kept := c.runner.seen[id].Requests; kept != (runtime.Requests{}) {
		n.requests.CPU, n.requests.Memory = kept.CPU, kept.Memory
	}
	return n
}

// admit lets runs in by priority and age, those that are in already first, against this
// node's room and ports, and refuses the rest with a typed reason.
func (c *Core) admit() {
	n := &c.runner
	for id := range n.outside {
		if _, here := n.seen[id]; here {
			n.letIn(n.runs[id])
		}
	}
	waiting := c.waiting()
	if len(waiting) == 0 || c.host.Runtime.Name == "" || n.lastSeen == 0 {
		return // or its room is not known yet, or who is in it already
	}
	in := c.taken()
	for _, r := range waiting {
		reason := in.refusal(c.needsOf(r), c.host.Allocatable)
		if !c.host.Enforcement.Able && c.isolated(r.workload, r.slot.ID, r.revision) {
			reason = state.PolicyUnsupported
		}
		if why, evicted := c.pressure.Shuns(r.slot.ID); evicted {
			reason, r.message = state.Evicted, why
		}
		if reason != r.refused {
			c.changed(podsHere)
			// Who is refused hands nothing over: whether it is wanted is judged again (seed
			// 3307 of the histories).
			n.unsure[r.slot.ID.Workload] = true
			c.wake(c.now)
			if reason != "" && reason != state.Evicted { // which was said
				c.fact(true, r.about(), reason, "%s rejected slot %d of %s", c.cfg.Node, r.slot.ID.Index, r.workload.Key)
			}
		}
		if r.refused = reason; reason == "" {
			n.letIn(r)
			in.book(c.needsOf(r))
		}
	}
}

func (n *runner) letIn(r *run) {
	r.admitted, r.refused = true, ""
	delete(n.outside, r.id)
	n.stirred[r.id] = true
}

// letGo gives the room of a run back of which nothing is here and nothing was ordered:
// there is nothing to stop, and nobody has to wait until it is.
func (n *runner) letGo(r *run) {
	if _, here := n.seen[r.id]; !here && r.ensured == 0 && !r.busy {
		r.admitted, n.outside[r.id] = false, true
	}
}

// taken sums up what is in, pods without a run included: they take room as well,
// until it is known whether they belong here.
func (c *Core) taken() (in taken) {
	for id := range c.runner.strangers {
		in.book(c.needsOfStranger(id))
	}
	for _, r := range c.runner.runs {
		if r.admitted && !r.kept {
			in.book(c.needsOf(r))
		}
	}
	return in
}

// waiting lists the runs to be let in, the most urgent first, then the oldest. One whose predecessor is
// on its way out waits for the end of that: it may need the same port or file, and
// it must not be refused for what its own predecessor still holds.
func (c *Core) waiting() (waiting []*run) {
	n, urgency := &c.runner, &c.index.priorities
	for id := range n.outside {
		if r := n.runs[id]; r.wanted && r.retryAt == 0 && !n.leaving(r.slot.ID) {
			waiting = append(waiting, r)
		}
	}
	slices.SortFunc(waiting, func(a, b *run) int {
		order := cmp.Or(cmp.Compare(urgency.Of(&b.template.Spec), urgency.Of(&a.template.Spec)),
			a.slot.Born.Compare(b.slot.Born), cmp.Compare(a.slot.ID.Index, b.slot.ID.Index))
		if order != 0 {
			return order
		}
		return cmp.Or(count(c.redundant(a))-count(c.redundant(b)), cmp.Compare(a.id, b.id))
	})
	return waiting
}

// redundant reports whether a run is of a slot's former revision, which still serves on another node. A slot that came here for
// room to surge must not spend that room on a second old pod.
func (c *Core) redundant(r *run) bool {
	return r.revision == r.slot.Run.Prev && slices.ContainsFunc(c.status.bySlot[r.slot.ID], func(o placedRun) bool {
		return o.status.Revision == r.revision && o.status.Ready && c.believed(o.node)
	})
}

// leaving reports whether a run of a slot is on its way out here.
func (n *runner) leaving(slot state.SlotID) bool {
	for _, r := range n.of[slot.Workload] {
		if r.slot.ID == slot && !r.wanted && (r.admitted || r.stopped) {
			return true
		}
	}
	return false
}

// refusal says why a node does not take a run beside those that are in; "": it does.
func (t *taken) refusal(n *needs, allocatable state.Resources) string {
	want, free := n.requests, allocatable.Sub(t.used)
	switch {
	case want.CPU > 0 && want.CPU > free.CPU:
		return "OutOfcpu"
	case want.Memory > 0 && want.Memory > free.Memory:
		return "OutOfmemory"
	case want.Pods > free.Pods:
		return "OutOfpods"
	}
	for _, p := range n.ports {
		if slices.ContainsFunc(t.ports, p.Collides) {
			return string(runtime.PortTaken)
		}
	}
	return ""
}

// isolated reports whether a NetworkPolicy selects a new pod of a slot; w is nil if it is gone.
func (c *Core) isolated(w *state.Workload, slot state.SlotID, revision string) bool {
	if w == nil || len(c.index.policies[w.Namespace]) == 0 {
		return false
	}
	face := state.PodFace{Workload: w, Slot: slot, Revision: revision, Template: c.index.template(w.UID, revision)}
	if w.Set() {
		face.Name = state.SetPodName(w.Name, slot.Index)
	}
	return face.SelectedBy(c.index.policies[w.Namespace])
}

// allIsolated is for the scheduler, which treats the slots of a workload alike. A policy that picks single pods by their
// index is left to admission.
func (c *Core) allIsolated(w *state.Workload) bool {
	at := func(index state.SlotIndex) bool {
		return c.isolated(w, state.SlotID{Workload: w.UID, Index: index}, w.Revision)
	}
	return at(w.First) && at(w.First+1)
}
