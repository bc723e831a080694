package run

import (
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/pod"
	"holon/runtime"
)

const (
	orderRetryMax = pod.RetryMax
	configError   = pod.ConfigError
	// A run that waits for its image is ordered again after a while, which doubles, and
	// at once when the image has Arrived. It holds up nothing else meanwhile.
	pullingFirst = 500 * time.Millisecond
	pullingMax   = 5 * time.Second
)

// startsMax bounds the starts under way at once, so that a storm of stand-ins
// does not stall a small node. Stops do not count: each may take its whole grace
// period, and what is to start must not wait for them. A node that came back from
// a power cut waited so, with its own pods, for stand-ins that it had begun again.
const startsMax = 8

// drive gives the next order for one run, if there is one.
func (rn *Runner) drive(r *record) {
	_, here := rn.seen[r.id]
	rn.watchContainers(r)
	rn.expire(r)
	defer func() {
		if r.pauses() && rn.runs[r.id] == r {
			rn.pausing[r.id] = true
		}
	}()
	switch {
	case r.busy || rn.standbys.busy == r.id || r.retryAt > rn.env.Now:
	case rn.isPaused(r):
		rn.blocked[r.id] = true
	case r.kept:
		if !here {
			rn.drop(r)
			rn.env.Journal.Note(step.ReportChanged)
		} else {
			rn.endLast(r) // what a Job's verdict does not wait for
		}
	case !r.wanted && !here && !r.stopped && !r.admitted:
		rn.drop(r)
		rn.env.Journal.Note(step.ReportChanged)
	case here && rn.awaitsHeir(r):
		r.retryAt = rn.env.Now + arrivalPause
	case !r.wanted || r.evicted:
		r.stopped = true
		rn.env.Journal.Note(step.ReportChanged)
		rn.env.Info(r.about(), "Killing", "stopping slot %d of %s on %s", r.slot.ID.Index, r.workload.Key, rn.env.Node)
		rn.order(r, rn.stopOf(r))
	case rn.shutdown == halting:
		rn.halt(r)
	case !r.admitted:
	case here && rn.lapsed(r), !here && rn.awaitsLease(r):
	case rn.killCondemned(r):
	case rn.pod(r).Over():
		if !rn.endLast(r) {
			rn.ended(r)
		}
	case rn.reseat(r, here):
	case here && (rn.renumber(r) || rn.makeAnew(r)):
	case rn.starting >= startsMax:
		rn.blocked[r.id] = true
	case here && rn.pod(r).OnlyDebugs() && rn.restartExited(r): // which a slow image of a debugger must not hold up
	case !here || rn.incomplete(r):
		rn.ensure(r)
	case rn.ended(r):
	case rn.resize(r):
	case r.stale:
		rn.updateFiles(r)
	default:
		rn.restartExited(r)
	}
}

// arrivalPause is how often a pod looks whether its moved volume has got its name, which takes one rename.
const arrivalPause = 20 * time.Millisecond

// ensureAgain is how long an ordered container may take to start before the pod
// is ordered again: a crash may have come between.
const ensureAgain = 2 * time.Second

// incomplete reports whether a container whose turn it is is missing or has never
// started although it was ordered a while ago.
func (rn *Runner) incomplete(r *record) bool {
	if r.patient = 0; len(rn.pod(r).Missing()) == 0 {
		return false
	}
	if due := r.ensured + ensureAgain; r.ensured != 0 && rn.env.Now < due && slices.Equal(r.asked, rn.pod(r).Begun()) {
		rn.env.Wake(due)
		r.patient = due
		return false
	}
	return true
}

func (rn *Runner) ensure(r *record) {
	if rn.roster.Subnets.Awaited() {
		r.retryAt = rn.env.Now + turnPause
		return
	}
	mounts := rn.mounts(r)
	if rn.storage.Arriving(mounts) {
		r.retryAt = rn.env.Now + arrivalPause
		return
	}
	if until := rn.storage.PairingEnds(mounts); until > rn.env.Now {
		r.retryAt = until
		return
	}
	if volume := rn.storage.Unmade(mounts); volume != "" {
		rn.order(r, Order{Kind: Provision, Volume: volume, Fill: rn.storage.FillOf(volume)})
		return
	}
	err := rn.storage.Check(mounts)
	if err == nil {
		err = rn.storage.Bind(mounts, func(volume string) string { return rn.otherUser(r, volume) })
	}
	if err == nil && rn.awaitsMount(r) {
		return
	}
	o := Order{Kind: Ensure}
	if err == nil {
		err = rn.specify(r, &o)
	}
	if err != nil && rn.pod(r).OnlyDebugs() {
		rn.giveUpDebugging(r, configError, err.Error())
		return
	}
	if err != nil {
		if r.message != err.Error() {
			rn.env.Warn(r.about(), configError, "%v", err)
		}
		r.reason, r.message, r.retryAt = configError, err.Error(), rn.env.Now+orderRetryMax
		rn.env.Journal.Note(step.ReportChanged)
		return
	}
	p := rn.pod(r)
	r.ensured, r.asked, r.stale, r.claims = rn.env.Now, p.Begun(), false, runtime.ClaimsOf(o.Spec.Volumes)
	r.due = p.Missing()
	rn.renewIn(r, rn.tokenAge(r))
	rn.order(r, o)
}

// restartExited starts a container that has exited and whose policy wants it back, once
// its back-off is over. It reports whether there was one.
func (rn *Runner) restartExited(r *record) bool {
	seen, waits := rn.pod(r).NextRestart(rn.env.Now)
	if waits {
		rn.env.Journal.Note(step.ReportChanged)
	}
	if seen == nil || rn.awaitsMount(r) {
		return seen != nil
	}
	o := Order{Kind: Restart, Container: seen.Name, Attempt: seen.Attempt + 1}
	err := rn.storage.Check(rn.mounts(r))
	if err == nil {
		err = rn.specify(r, &o)
	}
	if err != nil {
		r.reason, r.message, r.retryAt = configError, err.Error(), rn.env.Now+orderRetryMax
		return true
	}
	rn.env.Warn(r.about(), "Restarting", "container %s exited with code %d; starting it again (attempt %d)", seen.Name, seen.ExitCode, seen.Attempt+1)
	rn.order(r, o) // one at a time; the next outcome comes back here
	return true
}

// retryUnconfigured tries those of some runs again at once that wait for an object or a volume.
func (rn *Runner) retryUnconfigured(runs map[state.RunID]*record) {
	for id, r := range runs {
		if r.reason == configError || r.reason == state.AwaitsMount {
			r.retryAt, rn.dirty[id] = 0, true
		}
	}
}
