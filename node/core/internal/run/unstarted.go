package run

import (
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/runtime"
)

const (
	// cannotStart is the refusal of a run whose containers the runtime keeps failing to start.
	cannotStart = "CannotStart"
	// startTries is how often a start fails before another node is asked for, and passOnFor for how long it is.
	startTries = 4
	passOnFor  = 10 * time.Second
	// passedOnMax bounds the slots that a node remembers to have passed on.
	passedOnMax = 1024
)

// blamesNode reports whether the last order for a run has failed in a way that another node may be free of. A wrong image,
// command or ConfigMap is wrong everywhere.
func (r *record) blamesNode() bool {
	kinds := []runtime.Kind{runtime.Failed, runtime.OutOfMemory, runtime.NameTaken, runtime.BadMount}
	return r.failed > 0 && slices.Contains(kinds, runtime.Kind(r.reason))
}

// passOn refuses a run without data that keeps failing to start, so that its scheduler tries another node. A node does that once for
// each revision of a slot. So a pod that starts nowhere comes to rest, and shows its error.
func (sr *starter) passOn(r *record) {
	movable := r.workload.StandIn && !r.workload.Keeps() && !workload.TraitsOf(r.workload).Finite && len(sr.roster.LiveNodes()) > 1
	if !movable || r.failed < startTries || !r.blamesNode() || sr.passedOn[r.slot.ID] == r.revision {
		return
	}
	if len(sr.passedOn) >= passedOnMax {
		clear(sr.passedOn)
	}
	sr.passedOn[r.slot.ID], r.passesOn = r.revision, sr.env.Now+passOnFor
}

// Outage says how the pods of a claim fail to serve on this node.
type Outage struct {
	// Since is when the last of the pods that are not ready became so, for whatever reason; 0: all are ready.
	Since step.Instant
	// Partial says that other pods of the claim are ready.
	Partial bool
	// Unstarted is the error of a pod that this node fails to start, and that another one might.
	Unstarted string
}

// OutageOf looks at the pods of a claim.
func (rn *Runner) OutageOf(claim *state.Claim) (o Outage) {
	for _, r := range rn.table.runs {
		if !r.wanted || r.kept || r.template == nil || !rn.table.mountsClaim(r, claim) || rn.table.pod(r).Over() {
			continue
		}
		traits := workload.TraitsOf(r.workload)
		if traits.PerNode || traits.Finite { // a Job is no reason to restart the services beside it
			continue
		}
		if r.ready {
			o.Partial = true
			continue
		}
		o.Since = max(o.Since, r.changed, r.began)
		if r.blamesNode() || r.failed > 0 && elsewhere(runtime.Kind(r.reason), r) {
			o.Unstarted = max(o.Unstarted, r.message) // the same one in any order
		}
	}
	return o
}
