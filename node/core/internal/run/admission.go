package run

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/runtime"
)

// admission shares out this node's room, ports and devices among the runs that are wanted.
type admission struct {
	env      *step.Env
	statuses *roster.Statuses
	catalog  *catalog.Catalog
	cluster  *workload.Cluster
	plan     *plan.Planner
	agenda   *agenda
	table    *table

	shuns   func(state.SlotID) (why string, evicted bool)
	outside map[state.RunID]bool // the runs that are not admitted
}

// admit lets runs in by priority and age, those that are in already first, against this
// node's room and ports, and refuses the rest with a typed reason.
func (ad *admission) admit() {
	for id := range ad.outside {
		if _, here := ad.table.seen[id]; here {
			ad.letIn(ad.table.runs[id])
		}
	}
	waiting := ad.waiting()
	if len(waiting) == 0 || ad.env.Host.Runtime.Name == "" || ad.table.lastSeen == 0 {
		return // or its room is not known yet, or who is in it already
	}
	in := ad.taken()
	var promised []*record // they wait for the runs that they have preempted
	for i, r := range waiting {
		reason := ad.admitDevices(r, waiting[i+1:], in.Refusal(r.needsOn(&ad.env.Host), ad.env.Host.Allocatable))
		if !ad.env.Host.Enforcement.Able && ad.cluster.Isolated(r.workload, r.slot.ID, r.revision) {
			reason = state.PolicyUnsupported
		}
		misplaced, tiedBy := ad.misplaced(r)
		if misplaced && !tiedBy.Keeps {
			reason, r.message = wrongNode, ad.env.Node+" does not match the pod's node affinity/selector"
		} else if r.refused == wrongNode {
			r.message = ""
		}
		if why, evicted := ad.shuns(r.slot.ID); evicted {
			reason, r.message = state.Evicted, why
		}
		if lacksRoom(reason) && ad.makeRoom(r, promised) {
			promised = append(promised, r)
			in.Book(r.needsOn(&ad.env.Host))
			continue
		}
		if reason != r.refused {
			ad.agenda.podsChanged()
			// Who is refused hands nothing over: whether it is wanted is judged again (seed
			// 3307 of the histories).
			ad.agenda.rejudge[r.slot.ID.Workload] = true
			ad.env.Wake(ad.env.Now)
			if reason != "" && reason != state.Evicted && reason != state.DeviceHandover { // the first was said, and the second is part of any update
				ad.env.Warn(r.about(), reason, "%s rejected slot %d of %s", ad.env.Node, r.slot.ID.Index, r.workload.Key)
			}
		}
		if r.refused = reason; reason == "" {
			ad.letIn(r)
			in.Book(r.needsOn(&ad.env.Host))
			if misplaced {
				ad.warnStays(r, tiedBy.Claim)
			}
		}
	}
}

func (ad *admission) letIn(r *record) {
	r.admitted, r.refused = true, ""
	delete(ad.outside, r.id)
	ad.agenda.dirty[r.id] = true
}

// turnOut makes a run wait for admission: a new one, or one that has lost its place.
func (ad *admission) turnOut(r *record) { r.admitted, ad.outside[r.id] = false, true }

// letGo gives the room of a run back of which nothing is here and nothing was ordered:
// there is nothing to stop, and nobody has to wait until it is.
func (ad *admission) letGo(r *record) {
	if _, here := ad.table.seen[r.id]; !here && r.ensured == 0 && !r.busy {
		ad.turnOut(r)
	}
}

// taken sums up what is in, pods without a run included: they take room as well,
// until it is known whether they belong here.
func (ad *admission) taken() (in plan.Taken) {
	for id := range ad.table.strangers {
		in.Book(ad.needsOfStranger(id))
	}
	for _, r := range ad.table.runs {
		if r.admitted && !r.kept {
			in.Book(r.needsOn(&ad.env.Host))
		}
	}
	return in
}

// refusesResize says why a run cannot have the size that its spec asks for; empty if it can.
func (ad *admission) refusesResize(r *record) string {
	h := &ad.env.Host
	asked := &plan.Needs{Requests: state.Requests(&r.template.Spec)}
	growth := &plan.Needs{Requests: asked.Requests.Sub(r.needsOn(h).Requests)}
	switch in := ad.taken(); {
	case new(plan.Taken).Refusal(asked, h.Allocatable) != "":
		return state.ResizeInfeasible
	case in.Refusal(growth, h.Allocatable) != "":
		return state.ResizeDeferred
	}
	return ""
}

// waiting lists the runs to be let in, the most urgent first, then the oldest. One whose predecessor is
// on its way out waits for the end of that: it may need the same port or file, and
// it must not be refused for what its own predecessor still holds.
func (ad *admission) waiting() (waiting []*record) {
	for id := range ad.outside {
		if r := ad.table.runs[id]; r.wanted && r.retryAt == 0 && !ad.table.leaving(r.slot.ID) {
			waiting = append(waiting, r)
		}
	}
	slices.SortFunc(waiting, func(a, b *record) int {
		order := cmp.Or(cmp.Compare(ad.catalog.Priority(&b.template.Spec), ad.catalog.Priority(&a.template.Spec)),
			a.slot.Born.Compare(b.slot.Born), cmp.Compare(a.slot.ID.Index, b.slot.ID.Index))
		if order != 0 {
			return order
		}
		return cmp.Or(step.Count(ad.redundant(a))-step.Count(ad.redundant(b)), cmp.Compare(a.id, b.id))
	})
	return waiting
}

// redundant reports whether a run is of a slot's former revision, which still serves on another node. A slot that came here for
// room to surge must not spend that room on a second old pod.
func (ad *admission) redundant(r *record) bool {
	return r.revision == r.slot.Run.Prev && slices.ContainsFunc(ad.statuses.SlotRuns(r.slot.ID), func(o roster.Run) bool {
		return o.Status.Revision == r.revision && o.Status.Ready && ad.statuses.Believed(o.Node)
	})
}

// needsOfStranger is what a pod without a run takes: what it was booked with when it was
// made, and else what the records tell of such a pod.
func (ad *admission) needsOfStranger(id state.RunID) *plan.Needs {
	n := (&record{template: ad.strangersTemplate(id)}).needsOn(&ad.env.Host)
	if kept := ad.table.seen[id].Requests; kept != (runtime.Requests{}) {
		n.Requests.CPU, n.Requests.Memory = kept.CPU, kept.Memory
	}
	return n
}

// strangersTemplate is what a pod without a run was made from, as far as the records
// tell: that of its run, or else any of its workload, or else an empty one. By it
// the pod's room is booked until it is gone.
func (ad *admission) strangersTemplate(id state.RunID) *corev1.PodTemplateSpec {
	found := &corev1.PodTemplateSpec{}
	slot, err := state.ParseSlotID(ad.table.seen[id].Slot)
	if err != nil {
		return found
	}
	revisions := slices.Collect(maps.Keys(ad.catalog.Revisions(slot.Workload)))
	if w := ad.catalog.Workload(slot.Workload); w != nil {
		revisions = append(revisions, w.Revision)
	}
	slices.Sort(revisions)
	nonce := ad.catalog.Slots(slot.Workload)[slot.Index].Run.Nonce
	for _, hash := range revisions {
		if t := ad.catalog.Template(slot.Workload, hash); t != nil {
			found = t
			if state.MakeRunID(slot, hash, ad.env.Node, nonce) == id {
				return t
			}
		}
	}
	return found
}
