package run

import (
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/agreement/fences"
	"holon/node/core/internal/step"
	"holon/runtime"
)

// A run of a workload that runs at most once is made only under a lease, and is made again when that has ended. None of this
// is what keeps it from running twice: the guard does that, also when the daemon cannot.

// leasePause is how often a run that waits for its lease looks at what it waits for.
const leasePause = time.Second

// killed is the exit code of a container that its guard has ended, or has not let start.
const killed = 137

// LeaseEnded is the reason of the Event of a pod that is made anew because it has no lease.
const LeaseEnded = "LeaseEnded"

// followLeases has the runs looked at whose leases stand differently.
func (rn *Runner) followLeases() {
	for _, id := range rn.fences.TakeChanged() {
		if r := rn.runs[id]; r != nil {
			if rn.dirty[id] = true; r.reason == state.AwaitsLease {
				r.retryAt = 0
			}
			rn.podsChanged()
		}
	}
}

// awaitsLease reports whether a run that is not here has to wait for its lease.
func (rn *Runner) awaitsLease(r *record) bool {
	if lease := rn.fences.Of(r.id); lease.Spent {
		rn.giveUp(r)
		return true
	} else if lease.Over {
		rn.fences.Forget(r.id)
	}
	why := ""
	switch {
	case r.workload.Term == 0:
	case !rn.env.Host.Runtime.Guards:
		why = "the container runtime of " + rn.env.Node + " cannot end a pod when its lease does"
	default:
		why = rn.fences.Ask(r.id, r.workload, &r.slot)
	}
	if why != "" && why != r.message || why == "" && r.reason == state.AwaitsLease {
		r.reason, r.message = "", why
		rn.env.Journal.Note(step.ReportChanged)
	}
	if why != "" {
		r.reason, r.retryAt = state.AwaitsLease, rn.env.Now+leasePause
	}
	return why != ""
}

// giveUp fails the Job of a CronJob whose pod was started before, and has left no result.
func (rn *Runner) giveUp(r *record) {
	const why = "it was started before and has left no result, and it must not start twice"
	w := r.workload
	a := state.Attempt{Node: rn.env.Node, Nonce: r.slot.Run.Nonce, Finished: rn.env.Timestamp(), Over: true, Evicted: why}
	rn.env.Warn(w.Key, "NotRepeated", "slot %d is given up: %s", r.slot.ID.Index, why)
	if err := rn.env.Set(w.Key, w.ObjectUID, map[string][]byte{state.AttemptPath(r.slot.ID.Index, r.id): state.EncodeRegister(a)}); err != nil {
		rn.env.Warn(w.Key, "ResultNotWritten", "%v", err)
	}
	r.retryAt = rn.env.Now + orderRetryMax
}

// lapsed removes a pod that needs a lease and has none, so that it is made again under the next one. A pod that has come to
// its end by itself stays, with its result.
func (rn *Runner) lapsed(r *record) bool {
	rn.fences.SetTerm(r.id, r.workload.Term)
	lease := rn.fences.Of(r.id)
	if lease.Fence != 0 || r.workload.Term == 0 && lease == (fences.Standing{}) {
		return false
	}
	wasKilled := slices.ContainsFunc(rn.seen[r.id].Containers, func(c runtime.ContainerStatus) bool { return c.ExitCode == killed })
	if rn.pod(r).Over() && rn.pod(r).LastRunning() < 0 && !wasKilled {
		return false
	}
	r.stopped = true
	rn.env.Journal.Note(step.ReportChanged)
	rn.env.Warn(r.about(), LeaseEnded, "the pod has no lease on %s, so it is removed; it starts again where it gets one", rn.env.Node)
	rn.order(r, rn.stopOf(r))
	return true
}

// dropLeases ends the leases that no run needs any more.
func (rn *Runner) dropLeases() {
	if rn.lastSeen == 0 {
		return // they may all be running
	}
	for _, id := range slices.Sorted(rn.fences.Runs()) {
		_, here := rn.seen[id]
		switch r := rn.runs[id]; {
		case r == nil && !here, r != nil && !here && !r.busy && !r.admitted && r.refused != "":
			rn.fences.Forget(id)
		case r != nil && r.kept && !r.busy && rn.pod(r).LastRunning() < 0:
			rn.fences.Release(id)
		}
	}
}
