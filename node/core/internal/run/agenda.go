package run

import (
	"maps"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/runtime"
)

// agenda is what the next Step has to look at.
//
// A node may have a thousand runs, and each of them changes a dozen times while it starts. So apart from the sums of admission,
// the cost of one change does not depend on how many there are: a part notes here what it has touched, and Audit checks that
// nothing is missing.
type agenda struct {
	env *step.Env

	pending    bool                 // there is something
	rejudgeAll bool                 // the gate is to be asked about every workload
	rejudge    map[crdt.UID]bool    // or about these
	dirty      map[state.RunID]bool // there may be something to order
	blocked    map[state.RunID]bool // waiting until fewer starts are under way, or until Unpause
	pausing    map[state.RunID]bool // waiting for a time, or was

	// When something is due; 0: it is not.
	next    step.Instant // the end of the next pause; up to date unless pending
	sweepAt step.Instant // another look at strangers
}

func newAgenda(env *step.Env) *agenda {
	return &agenda{
		env: env, pending: true, rejudgeAll: true, rejudge: map[crdt.UID]bool{},
		dirty: map[state.RunID]bool{}, blocked: map[state.RunID]bool{}, pausing: map[state.RunID]bool{},
	}
}

// podsChanged has the runs looked at, and reported again.
func (ag *agenda) podsChanged() {
	ag.pending = true
	ag.env.Journal.Note(step.ReportChanged)
}

// unblock has the runs looked at again that had to wait for others.
func (ag *agenda) unblock() {
	maps.Copy(ag.dirty, ag.blocked)
	ag.blocked = map[state.RunID]bool{}
}

func (ag *agenda) forget(id state.RunID) {
	delete(ag.dirty, id)
	delete(ag.blocked, id)
	delete(ag.pausing, id)
}

// rejudgeSlotOf has the slot of a pod with claims judged again that has come or gone: its data may not
// count any more, and as long as it was here its successor was not wanted.
func (ag *agenda) rejudgeSlotOf(pod *runtime.Status) {
	if slot, err := state.ParseSlotID(pod.Slot); err == nil {
		ag.rejudge[slot.Workload] = true
	}
}

// retryUnconfigured tries those of some runs again at once that wait for an object or a volume.
func (ag *agenda) retryUnconfigured(runs map[state.RunID]*record) {
	for id, r := range runs {
		if r.reason == configError || r.reason == state.AwaitsMount {
			r.retryAt, ag.dirty[id] = 0, true
		}
	}
}

// endPauses ends the pauses that are over, and finds when the next one will be.
func (ag *agenda) endPauses(runs map[state.RunID]*record) {
	ag.next = 0
	pause := func(until *step.Instant) (over bool) {
		next := *until
		if next != 0 && next <= ag.env.Now {
			*until, next, over = 0, ag.env.Now, true
		}
		if ag.next = step.Sooner(ag.next, next); over {
			ag.pending = true
		}
		return over
	}
	pause(&ag.sweepAt)
	for id := range ag.pausing {
		r := runs[id]
		over := pause(&r.retryAt)
		for _, until := range []*step.Instant{&r.patient, &r.endsAt, &r.resizeAt} {
			over = pause(until) || over
		}
		if pause(&r.renewAt) {
			r.stale, over = true, true
		}
		for _, until := range r.memory.Pauses() {
			over = pause(until) || over
		}
		if over {
			ag.dirty[id] = true
		}
		if !r.pauses() {
			delete(ag.pausing, id)
		}
	}
}
