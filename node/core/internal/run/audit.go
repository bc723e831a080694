package run

import (
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// Audit compares the runner's sets with a scan of its runs, and what is wanted with what the gate says now.
func (rn *Runner) Audit(say step.Say) {
	if rn.agenda.pending {
		return
	}
	for id, r := range rn.table.runs {
		_, here := rn.table.seen[id]
		waits := rn.agenda.dirty[id] || rn.agenda.blocked[id] || r.busy || r.pauses() || rn.standbys.busy == id
		switch {
		case rn.table.of[r.slot.ID.Workload][id] != r:
			say("run %s is not listed with its workload", id)
		case rn.admission.outside[id] == r.admitted:
			say("run %s is admitted: %v, and outside: %v", id, r.admitted, rn.admission.outside[id])
		case r.pauses() && !rn.agenda.pausing[id]:
			say("run %s pauses and nobody looks when it is over", id)
		case rn.stopper.halting(): // nothing starts, and what has ended stays
		case !waits && (!r.wanted || r.admitted && !here):
			say("run %s is wanted: %v, here: %v, and nobody looks at it", id, r.wanted, here)
		}
	}
	rn.prober.audit(say)
	for id := range rn.table.seen {
		if rn.table.strangers[id] != (rn.table.runs[id] == nil) {
			say("pod %s is a stranger: %v", id, rn.table.strangers[id])
		}
	}
	wanted := map[state.RunID]bool{}
	for id, r := range rn.table.runs {
		wanted[id] = r.wanted
	}
	for uid := range rn.wants.judged() {
		if !rn.plan.Batching(uid) {
			rn.wants.wantWorkload(uid)
		}
	}
	for id, r := range rn.table.runs {
		// One that is being stopped is judged again when that has ended (seed 9081 of the kind agreement).
		if was, ok := wanted[id]; !ok || was != r.wanted && !(r.stopped && r.busy) {
			say("run %s is wanted: %v, kept was %v (%v)", id, r.wanted, was, ok)
		}
	}
}
