package run

import (
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/runtime"
)

// startsMax bounds the starts under way at once, so that a storm of stand-ins
// does not stall a small node. Stops do not count: each may take its whole grace
// period, and what is to start must not wait for them. A node that came back from
// a power cut waited so, with its own pods, for stand-ins that it had begun again.
const startsMax = 8

// drive gives the next order for one run, if there is one.
func (rn *Runner) drive(r *record) {
	_, here := rn.table.seen[r.id]
	rn.prober.watch(r, rn.stopper.halting())
	rn.evictor.expire(r)
	defer func() {
		if r.pauses() && rn.table.runs[r.id] == r {
			rn.agenda.pausing[r.id] = true
		}
	}()
	switch {
	case r.busy || rn.standbys.busy == r.id || r.retryAt > rn.env.Now:
	case rn.freeze.holds(r):
		rn.agenda.blocked[r.id] = true
	case r.kept:
		if !here {
			rn.drop(r)
			rn.env.Journal.Note(step.ReportChanged)
		} else {
			rn.stopper.endLast(r) // what a Job's verdict does not wait for
		}
	case !r.wanted && !here && !r.stopped && !r.admitted:
		rn.drop(r)
		rn.env.Journal.Note(step.ReportChanged)
	case here && rn.gate.awaitsHeir(r):
		r.retryAt = rn.env.Now + arrivalPause
	case here && rn.stopper.shelves(r):
		rn.env.Journal.Note(step.ReportChanged)
		rn.stopper.halt(r)
	case !r.wanted || r.evicted:
		rn.env.Journal.Note(step.ReportChanged)
		rn.env.Info(r.about(), "Killing", "stopping slot %d of %s on %s", r.slot.ID.Index, r.workload.Key, rn.env.Node)
		rn.stopper.stop(r)
	case rn.stopper.halting():
		rn.stopper.halt(r)
	case !r.admitted:
	case here && rn.leases.lapsed(r), !here && rn.leases.awaits(r):
	case rn.stopper.killCondemned(r):
	case rn.table.pod(r).Over():
		if !rn.stopper.endLast(r) {
			rn.reporter.ended(r)
		}
	case rn.reseat(r, here):
	case here && (rn.moves.renumber(r) || !rn.gate.draining && rn.moves.makeAnew(r)): // nothing starts on a node that goes down
	case rn.outbox.starting >= startsMax:
		rn.agenda.blocked[r.id] = true
	case here && rn.table.pod(r).OnlyDebugs() && rn.starter.restartExited(r): // which a slow image of a debugger must not hold up
	case !here || rn.starter.incomplete(r):
		rn.starter.ensure(r)
	case rn.reporter.ended(r):
	case rn.resize(r):
	case r.stale:
		rn.files.update(r)
	default:
		rn.starter.restartExited(r)
	}
}

// Ordered takes the outcome of an order; err is nil if it was carried out.
func (rn *Runner) Ordered(o Order, err *runtime.Error) {
	if id := state.RunID(o.Run); o.Standby {
		if rn.standbys.ordered(&o, err); rn.table.runs[id] != nil {
			rn.agenda.dirty[id] = true
		}
		rn.agenda.podsChanged()
		return
	}
	if o.Kind == Discard {
		rn.storage.Discarded(o.Volume, err)
		return
	}
	if o.Kind == Rename {
		rn.storage.Renamed(o.Volume, err)
		return
	}
	if !o.Kind.Ends() {
		rn.outbox.starting = max(rn.outbox.starting-1, 0)
		rn.agenda.unblock()
	}
	rn.agenda.podsChanged()
	r := rn.table.runs[state.RunID(o.Run)]
	if r == nil {
		return
	}
	arrived := r.arrived
	r.busy, r.arrived = false, false
	rn.agenda.dirty[r.id], rn.agenda.rejudge[r.slot.ID.Workload] = true, true
	if o.Kind == Resize {
		rn.resized(r, o.sized, err)
		return
	}
	if o.Kind == Update {
		if err != nil {
			rn.files.failed(r, err)
		}
		return
	}
	if err == nil {
		r.failed, r.pulling, r.reason, r.message, r.retryAt = 0, 0, "", "", 0
		if o.Kind == Ensure && rn.starter.passedOn[r.slot.ID] == r.revision {
			delete(rn.starter.passedOn, r.slot.ID)
		}
		if o.Kind == Stop {
			rn.reporter.podEnded(r, rn.stopper.halting())
			rn.fences.Release(r.id)
			if pod := rn.table.seen[r.id]; pod.Claims != nil {
				rn.agenda.rejudgeSlotOf(&pod)
			}
			delete(rn.table.seen, r.id)
			rn.drop(r)
		}
		return
	}
	rn.starter.failed(r, &o, err, arrived)
}

// Arrived ends the wait of a run for its image. An order under way may still say that it waits.
func (rn *Runner) Arrived(id runtime.RunID) {
	r := rn.table.runs[state.RunID(id)]
	switch {
	case r == nil:
	case r.busy:
		r.arrived = true
	case r.pulling != 0:
		r.pulling, r.retryAt = 0, 0
		rn.agenda.dirty[r.id] = true
		rn.agenda.pending = true
	}
}

// drop makes every part forget a run.
func (rn *Runner) drop(r *record) {
	rn.table.remove(r)
	rn.env.Mended(r.about(), failedMount)
	rn.agenda.forget(r.id)
	delete(rn.admission.outside, r.id)
	delete(rn.prober.watched, r.id)
	rn.standbys.changed = true // it may be one again
}

// reseat sends a run that has lost a device through admission again. It reports whether nothing else is to be done with it.
func (rn *Runner) reseat(r *record, here bool) bool {
	if len(r.needsOn(&rn.env.Host).Devices) == 0 {
		return false
	}
	if rn.env.Host.Runtime.Name == "" { // nothing is known of the host yet
		return true
	}
	_, lost := rn.table.granted(r)
	switch {
	case lost == "":
		return false
	case here:
		what := "is gone; stopping the pod until some node has it"
		if state.Seats(rn.env.Host.Offered(), lost) > 0 {
			what = "is another one now; recreating the pod with it"
		}
		rn.env.Warn(r.about(), DeviceChanged, "the device %s of %s %s", lost, rn.env.Node, what)
		rn.stopper.stop(r)
	default:
		rn.admission.turnOut(r)
		rn.env.Wake(rn.env.Now)
	}
	rn.agenda.podsChanged()
	return true
}
