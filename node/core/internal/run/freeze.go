package run

import (
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// freeze knows which runs are frozen for a backup.
type freeze struct {
	env    *step.Env
	agenda *agenda
	table  *table
	writes func(*record, *state.Claim) bool

	claim *state.Claim // whose writers those are; nil: none
}

func (fz *freeze) holds(r *record) bool {
	return fz.claim != nil && fz.writes(r, fz.claim)
}

// heldSince reports whether a run has been paused at any time since an instant.
func (fz *freeze) heldSince(r *record, since step.Instant) bool {
	return r.thawed > since || fz.holds(r)
}

func (fz *freeze) thaw() {
	if fz.claim == nil {
		return
	}
	for _, r := range fz.table.runs {
		if fz.holds(r) {
			r.thawed = fz.env.Now
		}
	}
	fz.agenda.unblock()
	fz.claim, fz.agenda.pending = nil, true
	fz.env.Wake(fz.env.Now)
}

// Pause leaves the writers of a claim as they are, since they are about to be frozen: nothing is started,
// stopped or probed in them until Unpause. One claim is paused at a time.
func (rn *Runner) Pause(claim *state.Claim) { rn.freeze.claim = claim }

// Unpause ends a Pause, if there is one.
func (rn *Runner) Unpause() { rn.freeze.thaw() }
