package run

import (
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/workload"
)

// keptMax bounds the ended pods of one Job that a node keeps for their logs.
const keptMax = 32

// ended reports whether a run of a Job has ended for good, and writes down how. The
// next Step plans with that; until it is durable nobody is told (withheld).
func (rn *Runner) ended(r *record) bool {
	w := rn.catalog.Workload(r.slot.ID.Workload)
	if w == nil || w.Job == nil || r.stopped {
		return false
	}
	a, over := rn.pod(r).Verdict(w.Job.Limit)
	if !over {
		return false
	}
	if a.Node, a.Nonce = rn.env.Node, r.slot.Run.Nonce; !a.OK {
		a.Action = w.Job.Policy.Action(rn.pod(r).ExitCodes(), false)
	}
	if err := rn.env.Set(w.Key, w.ObjectUID, map[string][]byte{state.AttemptPath(r.slot.ID.Index, r.id): state.EncodeRegister(a)}); err != nil {
		rn.env.Warn(w.Key, "ResultNotWritten", "%v", err)
		r.retryAt = rn.env.Now + orderRetryMax
		return true
	}
	word := "Completed"
	if !a.OK {
		word = "PodFailed"
	}
	rn.env.Tell(!a.OK, w.Key, word, "%s on %s", workload.PodName(w, &r.slot, r.revision, r.id), rn.env.Node)
	return true
}

// keepEnded keeps the pods of ended runs that are here, the newest of each Job, for
// who wants to see their logs. They take no room.
func (rn *Runner) keepEnded(w *state.Workload) {
	if w.Job == nil {
		return
	}
	left := keptMax
	for _, a := range slices.Backward(w.Job.Attempts) {
		if a.Node != rn.env.Node || a.Deleted || rn.seen[a.Run].ID == "" || left == 0 {
			continue
		}
		if rn.storage.Vacates(storage.Mounts{Uses: w.Claims(w.Template, a.Index), Has: rn.seen[a.Run].Claims}) {
			continue
		}
		left--
		r := rn.runs[a.Run]
		if r == nil {
			r = &record{id: a.Run}
			slot := state.Slot{ID: state.SlotID{Workload: w.UID, Index: a.Index}, Namespace: w.Namespace, Owner: w.Key, Run: state.Run{Revision: w.Revision, Nonce: a.Nonce}}
			rn.put(r, slot)
			r.revision = w.Revision
		}
		if !r.stopped && r.slot.ID.Workload == w.UID {
			r.workload, r.wanted, r.kept = w, true, true
			r.template, r.generation = rn.cluster.PodTemplate(w, &r.slot, w.Revision, r.id)
		}
	}
}

// podEnded notes in which phase a Pod ended that is held by finalizers.
func (rn *Runner) podEnded(r *record) {
	w := rn.catalog.Workload(r.slot.ID.Workload)
	if w == nil || !workload.TraitsOf(w).IsPod || !w.Stops || w.Ended != "" {
		return
	}
	phase := rn.reportRun(r).Phase
	if phase != state.Succeeded {
		phase = state.Failed
	}
	if err := rn.env.Set(w.Key, w.ObjectUID, map[string][]byte{state.PodEnded: state.EncodeRegister(phase)}); err != nil {
		rn.env.Warn(w.Key, "ResultNotWritten", "%v", err)
	}
}
