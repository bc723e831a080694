package run

import (
	"slices"

	"holon/crdt/state"
	"holon/runtime"
)

// Suspend takes the claims whose primary is this node and is cut off, and freezes their writers. It also kills the pods that have
// lost a replicated volume: they can write nothing any more, and would answer with old data until a stop gets to them.
func (rn *Runner) Suspend(cutOff []*state.Claim) {
	if !rn.Observed() {
		return // what an earlier daemon has frozen stays so
	}
	var next runtime.Suspension
	for id := range rn.table.seen {
		if rn.storage.LostMount(rn.table.seen[id].Claims) || rn.stranded(id) {
			next.Killed = append(next.Killed, runtime.RunID(id))
		}
	}
	for _, claim := range cutOff {
		writers := rn.Writers(claim)
		for _, w := range writers {
			// The guard of a pod with a lease would be frozen with it. A lone pod can be left to that guard, since its
			// successor waits for the lease and so cannot write newer data.
			switch {
			case slices.Contains(next.Killed, w.Run):
			case !rn.leased(w.Run):
				next.Frozen = append(next.Frozen, w.Run)
			case len(writers) > 1:
				next.Killed = append(next.Killed, w.Run)
			}
		}
	}
	slices.Sort(next.Killed)
	slices.Sort(next.Frozen)
	next.Frozen = slices.Compact(next.Frozen)
	rn.freeze.suspend(&next)
}

// stranded reports whether the data of a pod has been replaced, and the order to stop it waits for a disk that has failed.
func (rn *Runner) stranded(id state.RunID) bool {
	r := rn.table.runs[id]
	return rn.env.Health.Disk != "" && r != nil && r.template != nil && rn.storage.Misplaced(rn.table.mounts(r))
}

func (rn *Runner) leased(run runtime.RunID) bool {
	r := rn.table.runs[state.RunID(run)]
	return r != nil && r.workload != nil && r.workload.Term > 0 || rn.fences.Of(state.RunID(run)).Fence != 0
}

// FoundSuspended reports whether an earlier daemon has frozen a writer of a claim, and this one has yet to decide about it.
func (rn *Runner) FoundSuspended(claim *state.Claim) bool {
	return rn.freeze.suspension == nil &&
		slices.ContainsFunc(rn.Writers(claim), func(w Writer) bool { return rn.table.seen[state.RunID(w.Run)].Suspended })
}
