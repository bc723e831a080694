package run

import (
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/pod"
	"holon/runtime"
)

// Audit compares the runner's sets with a scan of its runs, and what is wanted with what the gate says now.
func (rn *Runner) Audit(say step.Say) {
	if rn.pending {
		return
	}
	for id, r := range rn.runs {
		_, here := rn.seen[id]
		waits := rn.dirty[id] || rn.blocked[id] || r.busy || r.pauses() || rn.standbys.busy == id
		switch {
		case rn.of[r.slot.ID.Workload][id] != r:
			say("run %s is not listed with its workload", id)
		case rn.outside[id] == r.admitted:
			say("run %s is admitted: %v, and outside: %v", id, r.admitted, rn.outside[id])
		case r.pauses() && !rn.pausing[id]:
			say("run %s pauses and nobody looks when it is over", id)
		case !waits && (!r.wanted || r.admitted && !here):
			say("run %s is wanted: %v, here: %v, and nobody looks at it", id, r.wanted, here)
		}
	}
	rn.auditProbes(say)
	for id := range rn.seen {
		if rn.strangers[id] != (rn.runs[id] == nil) {
			say("pod %s is a stranger: %v", id, rn.strangers[id])
		}
	}
	wanted := map[state.RunID]bool{}
	for id, r := range rn.runs {
		wanted[id] = r.wanted
	}
	for uid := range rn.judged() {
		if !rn.plan.Batching(uid) {
			rn.wantWorkload(uid)
		}
	}
	for id, r := range rn.runs {
		// One that is being stopped is judged again when that has ended (seed 9081 of the kind agreement).
		if was, ok := wanted[id]; !ok || was != r.wanted && !(r.stopped && r.busy) {
			say("run %s is wanted: %v, kept was %v (%v)", id, r.wanted, was, ok)
		}
	}
}

// auditProbes looks for a container that runs and is not probed, and for an attempt
// that is due and that nobody makes.
func (rn *Runner) auditProbes(say step.Say) {
	for id, r := range rn.runs {
		watches := false
		p := rn.pod(r)
		for _, spec := range p.Containers() {
			seen := p.Sees(spec.Name)
			runs := pod.Watched(&spec) && r.wanted && seen != nil && seen.State == runtime.Running
			if watches = watches || runs; !rn.dirty[id] && runs != p.Watches(spec.Name) {
				say("container %s of run %s is to be probed: %v", spec.Name, id, runs)
			}
		}
		if !rn.dirty[id] && rn.probing[id] != watches {
			say("run %s is probed: %v, and has a container that is to be: %v", id, rn.probing[id], watches)
		}
		for _, t := range p.Turns() {
			if rn.probes < probesMax && (rn.probeAt == 0 || rn.probeAt > t.Due) {
				say("a probe of run %s is due at %v, and nobody looks before %v", id, t.Due, rn.probeAt)
			}
		}
	}
}
