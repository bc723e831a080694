package run

import (
	"holon/crdt/state"
	"holon/node/core/internal/workload"
)

// ended reports whether a run of a Job has ended for good, and writes down how. The
// next Step plans with that; until it is durable nobody is told (withheld).
func (rp *reporter) ended(r *record) bool {
	w := rp.catalog.Workload(r.slot.ID.Workload)
	if w == nil || w.Job == nil || r.stopped {
		return false
	}
	a, over := rp.table.pod(r).Verdict(w.Job.Limit)
	if !over {
		return false
	}
	if a.Node, a.Nonce = rp.env.Node, r.slot.Run.Nonce; !a.OK {
		a.Action = w.Job.Policy.Action(rp.table.pod(r).ExitCodes(), false)
	}
	if err := rp.env.Set(w.Key, w.ObjectUID, map[string][]byte{state.AttemptPath(r.slot.ID.Index, r.id): state.EncodeRegister(a)}); err != nil {
		rp.env.Warn(w.Key, "ResultNotWritten", "%v", err)
		r.retryAt = rp.env.Now + orderRetryMax
		return true
	}
	word := "Completed"
	if !a.OK {
		word = "PodFailed"
	}
	rp.env.Tell(!a.OK, w.Key, word, "%s on %s", workload.PodName(w, &r.slot, r.revision, r.id), rp.env.Node)
	return true
}

// podEnded notes in which phase a Pod ended that is held by finalizers.
func (rp *reporter) podEnded(r *record, halting bool) {
	w := rp.catalog.Workload(r.slot.ID.Workload)
	if w == nil || !workload.TraitsOf(w).IsPod || !w.Stops || w.Ended != "" {
		return
	}
	phase := rp.status(r, halting).Phase
	if phase != state.Succeeded {
		phase = state.Failed
	}
	if err := rp.env.Set(w.Key, w.ObjectUID, map[string][]byte{state.PodEnded: state.EncodeRegister(phase)}); err != nil {
		rp.env.Warn(w.Key, "ResultNotWritten", "%v", err)
	}
}
