package plan

import (
	"time"

	"holon/crdt"
)

// Unless it is stable, a workload is planned whole when one of its runs changes, and some kinds are shown whole too. A large one
// therefore collects such changes, for longer the larger it is, so that its share of a core does not grow with its size.
const (
	batchFrom   = 200 // runs
	batchPerRun = 250 * time.Microsecond
	batchMax    = 500 * time.Millisecond
)

// Batching reports whether a workload has changes of its runs that are not planned with yet.
func (pl *Planner) Batching(uid crdt.UID) bool { return pl.batches[uid] != 0 }

// AnyBatching reports whether some workload has.
func (pl *Planner) AnyBatching() bool { return len(pl.batches) > 0 }

// replanSoon is replan for a change that may wait.
func (pl *Planner) replanSoon(uid crdt.UID) {
	if pl.Batching(uid) {
		return
	}
	runs := 0
	for _, here := range pl.statuses.Runs(uid) {
		runs += len(here)
	}
	if runs < batchFrom {
		pl.replan(uid)
		return
	}
	pl.batches[uid] = pl.env.Now + min(time.Duration(runs)*batchPerRun, batchMax)
	pl.env.Wake(pl.batches[uid])
}

// endBatches makes the workloads due that have collected changes for long enough.
func (pl *Planner) endBatches() {
	for uid, until := range pl.batches {
		if pl.env.Now < until {
			pl.env.Wake(until)
			continue
		}
		delete(pl.batches, uid)
		pl.replan(uid)
	}
}
