package run

import (
	"cmp"
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/runtime"
)

func (rn *Runner) needsOf(r *record) *plan.Needs {
	shared := rn.env.Host.Runtime.HostPortsOnly
	if n := &r.needs; n.Template != r.sized() || n.HostPortsOnly != shared {
		*n = plan.NeedsOf(r.sized(), shared)
	}
	return &r.needs
}

// needsOfStranger is what a pod without a run takes: what it was booked with when it was
// made, and else what the records tell of such a pod.
func (rn *Runner) needsOfStranger(id state.RunID) *plan.Needs {
	n := rn.needsOf(&record{template: rn.strangersTemplate(id)})
	if kept := rn.seen[id].Requests; kept != (runtime.Requests{}) {
		n.Requests.CPU, n.Requests.Memory = kept.CPU, kept.Memory
	}
	return n
}

// admit lets runs in by priority and age, those that are in already first, against this
// node's room and ports, and refuses the rest with a typed reason.
func (rn *Runner) admit() {
	for id := range rn.outside {
		if _, here := rn.seen[id]; here {
			rn.letIn(rn.runs[id])
		}
	}
	waiting := rn.waiting()
	if len(waiting) == 0 || rn.env.Host.Runtime.Name == "" || rn.lastSeen == 0 {
		return // or its room is not known yet, or who is in it already
	}
	in := rn.taken()
	var promised []*record // they wait for the runs that they have preempted
	for i, r := range waiting {
		reason := rn.admitDevices(r, waiting[i+1:], in.Refusal(rn.needsOf(r), rn.env.Host.Allocatable))
		if !rn.env.Host.Enforcement.Able && rn.cluster.Isolated(r.workload, r.slot.ID, r.revision) {
			reason = state.PolicyUnsupported
		}
		if why, evicted := rn.pressure.Shuns(r.slot.ID); evicted {
			reason, r.message = state.Evicted, why
		}
		if lacksRoom(reason) && rn.makeRoom(r, promised) {
			promised = append(promised, r)
			in.Book(rn.needsOf(r))
			continue
		}
		if reason != r.refused {
			rn.podsChanged()
			// Who is refused hands nothing over: whether it is wanted is judged again (seed
			// 3307 of the histories).
			rn.rejudge[r.slot.ID.Workload] = true
			rn.env.Wake(rn.env.Now)
			if reason != "" && reason != state.Evicted && reason != state.DeviceHandover { // the first was said, and the second is part of any update
				rn.env.Warn(r.about(), reason, "%s rejected slot %d of %s", rn.env.Node, r.slot.ID.Index, r.workload.Key)
			}
		}
		if r.refused = reason; reason == "" {
			rn.letIn(r)
			in.Book(rn.needsOf(r))
		}
	}
}

func (rn *Runner) letIn(r *record) {
	r.admitted, r.refused = true, ""
	delete(rn.outside, r.id)
	rn.dirty[r.id] = true
}

// letGo gives the room of a run back of which nothing is here and nothing was ordered:
// there is nothing to stop, and nobody has to wait until it is.
func (rn *Runner) letGo(r *record) {
	if _, here := rn.seen[r.id]; !here && r.ensured == 0 && !r.busy {
		r.admitted, rn.outside[r.id] = false, true
	}
}

// taken sums up what is in, pods without a run included: they take room as well,
// until it is known whether they belong here.
func (rn *Runner) taken() (in plan.Taken) {
	for id := range rn.strangers {
		in.Book(rn.needsOfStranger(id))
	}
	for _, r := range rn.runs {
		if r.admitted && !r.kept {
			in.Book(rn.needsOf(r))
		}
	}
	return in
}

// waiting lists the runs to be let in, the most urgent first, then the oldest. One whose predecessor is
// on its way out waits for the end of that: it may need the same port or file, and
// it must not be refused for what its own predecessor still holds.
func (rn *Runner) waiting() (waiting []*record) {
	for id := range rn.outside {
		if r := rn.runs[id]; r.wanted && r.retryAt == 0 && !rn.leaving(r.slot.ID) {
			waiting = append(waiting, r)
		}
	}
	slices.SortFunc(waiting, func(a, b *record) int {
		order := cmp.Or(cmp.Compare(rn.catalog.Priority(&b.template.Spec), rn.catalog.Priority(&a.template.Spec)),
			a.slot.Born.Compare(b.slot.Born), cmp.Compare(a.slot.ID.Index, b.slot.ID.Index))
		if order != 0 {
			return order
		}
		return cmp.Or(step.Count(rn.redundant(a))-step.Count(rn.redundant(b)), cmp.Compare(a.id, b.id))
	})
	return waiting
}

// redundant reports whether a run is of a slot's former revision, which still serves on another node. A slot that came here for
// room to surge must not spend that room on a second old pod.
func (rn *Runner) redundant(r *record) bool {
	return r.revision == r.slot.Run.Prev && slices.ContainsFunc(rn.statuses.SlotRuns(r.slot.ID), func(o roster.Run) bool {
		return o.Status.Revision == r.revision && o.Status.Ready && rn.statuses.Believed(o.Node)
	})
}

// leaving reports whether a run of a slot is on its way out here.
func (rn *Runner) leaving(slot state.SlotID) bool {
	for _, r := range rn.of[slot.Workload] {
		if r.slot.ID == slot && !r.wanted && (r.admitted || r.stopped) {
			return true
		}
	}
	return false
}
