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

// leases ties runs to their leases, which the fences hold.
type leases struct {
	env     *step.Env
	fences  *fences.Fences
	agenda  *agenda
	table   *table
	stopper *stopper
}

// follow has the runs looked at whose leases stand differently.
func (ls *leases) follow() {
	for _, id := range ls.fences.TakeChanged() {
		if r := ls.table.runs[id]; r != nil {
			if ls.agenda.dirty[id] = true; r.reason == state.AwaitsLease {
				r.retryAt = 0
			}
			ls.agenda.podsChanged()
		}
	}
}

// awaits reports whether a run that is not here has to wait for its lease.
func (ls *leases) awaits(r *record) bool {
	if lease := ls.fences.Of(r.id); lease.Spent {
		ls.giveUp(r)
		return true
	} else if lease.Over {
		ls.fences.Forget(r.id)
	}
	why := ""
	switch {
	case r.workload.Term == 0:
	case !ls.env.Host.Runtime.Guards:
		why = "the container runtime of " + ls.env.Node + " cannot end a pod when its lease does"
	default:
		why = ls.fences.Ask(r.id, r.workload, &r.slot)
	}
	if why != "" && why != r.message || why == "" && r.reason == state.AwaitsLease {
		r.reason, r.message = "", why
		ls.env.Journal.Note(step.ReportChanged)
	}
	if why != "" {
		r.reason, r.retryAt = state.AwaitsLease, ls.env.Now+leasePause
	}
	return why != ""
}

// giveUp fails the Job of a CronJob whose pod was started before, and has left no result.
func (ls *leases) giveUp(r *record) {
	const why = "it was started before and has left no result, and it must not start twice"
	w := r.workload
	a := state.Attempt{Node: ls.env.Node, Nonce: r.slot.Run.Nonce, Finished: ls.env.Timestamp(), Over: true, Evicted: why}
	ls.env.Warn(w.Key, "NotRepeated", "slot %d is given up: %s", r.slot.ID.Index, why)
	if err := ls.env.Set(w.Key, w.ObjectUID, map[string][]byte{state.AttemptPath(r.slot.ID.Index, r.id): state.EncodeRegister(a)}); err != nil {
		ls.env.Warn(w.Key, "ResultNotWritten", "%v", err)
	}
	r.retryAt = ls.env.Now + orderRetryMax
}

// lapsed removes a pod that needs a lease and has none, so that it is made again under the next one. A pod that has come to
// its end by itself stays, with its result.
func (ls *leases) lapsed(r *record) bool {
	ls.fences.SetTerm(r.id, r.workload.Term)
	lease := ls.fences.Of(r.id)
	if lease.Fence != 0 || r.workload.Term == 0 && lease == (fences.Standing{}) {
		return false
	}
	wasKilled := slices.ContainsFunc(ls.table.seen[r.id].Containers, func(c runtime.ContainerStatus) bool { return c.ExitCode == killed })
	if ls.table.pod(r).Over() && ls.table.pod(r).LastRunning() < 0 && !wasKilled {
		return false
	}
	ls.env.Journal.Note(step.ReportChanged)
	ls.env.Warn(r.about(), LeaseEnded, "the pod has no lease on %s, so it is removed; it starts again where it gets one", ls.env.Node)
	ls.stopper.stop(r)
	return true
}

// dropUnused ends the leases that no run needs any more.
func (ls *leases) dropUnused() {
	if ls.table.lastSeen == 0 {
		return // they may all be running
	}
	for _, id := range slices.Sorted(ls.fences.Runs()) {
		_, here := ls.table.seen[id]
		switch r := ls.table.runs[id]; {
		case r == nil && !here, r != nil && !here && !r.busy && !r.admitted && r.refused != "":
			ls.fences.Forget(id)
		case r != nil && r.kept && !r.busy && ls.table.pod(r).LastRunning() < 0:
			ls.fences.Release(id)
		}
	}
}
