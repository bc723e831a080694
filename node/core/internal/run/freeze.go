package run

import (
	"reflect"
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/runtime"
)

// freeze knows which runs are frozen: for a backup, or because their volume is cut off.
type freeze struct {
	env    *step.Env
	agenda *agenda
	table  *table
	writes func(*record, *state.Claim) bool

	claim *state.Claim // whose writers those are; nil: none

	suspension *runtime.Suspension // nil: this daemon has decided none yet
	untold     *runtime.Suspension // for the next Ready
}

func (fz *freeze) holds(r *record) bool {
	return fz.claim != nil && fz.writes(r, fz.claim) || fz.suspension != nil && slices.Contains(fz.suspension.Frozen, runtime.RunID(r.id))
}

// heldSince reports whether a run has been paused at any time since an instant.
func (fz *freeze) heldSince(r *record, since step.Instant) bool {
	return r.thawed > since || fz.holds(r)
}

func (fz *freeze) thaw() {
	if fz.claim != nil {
		fz.release()
		fz.claim = nil
	}
}

func (fz *freeze) suspend(next *runtime.Suspension) {
	if !reflect.DeepEqual(next, fz.suspension) {
		fz.release()
		fz.suspension, fz.untold = next, next
		fz.env.Journal.Note(step.ReportChanged)
	}
}

// release has the runs that are held looked at again. It comes before any change of which those are.
func (fz *freeze) release() {
	for _, r := range fz.table.runs {
		if fz.holds(r) {
			r.thawed = fz.env.Now
		}
	}
	fz.agenda.unblock()
	fz.agenda.pending = true
	fz.env.Wake(fz.env.Now)
}

// Pause leaves the writers of a claim as they are, since they are about to be frozen: nothing is started,
// stopped or probed in them until Unpause. One claim is paused at a time.
func (rn *Runner) Pause(claim *state.Claim) { rn.freeze.claim = claim }

// Unpause ends a Pause, if there is one.
func (rn *Runner) Unpause() { rn.freeze.thaw() }
