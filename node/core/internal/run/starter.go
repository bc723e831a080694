package run

import (
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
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

// arrivalPause is how often a pod looks whether its moved volume has got its name, which takes one rename.
const arrivalPause = 20 * time.Millisecond

// ensureAgain is how long an ordered container may take to start before the pod
// is ordered again: a crash may have come between.
const ensureAgain = 2 * time.Second

// starter makes pods and starts their containers again, once their volumes are ready, and backs off when that fails.
type starter struct {
	env       *step.Env
	roster    *roster.Roster
	storage   *storage.Storage
	agenda    *agenda
	table     *table
	outbox    *outbox
	specs     *specs
	admission *admission
	files     *files
	after     *dependencies

	passedOn map[state.SlotID]string // see passOn
}

// incomplete reports whether a container whose turn it is is missing or has never
// started although it was ordered a while ago.
func (sr *starter) incomplete(r *record) bool {
	if r.patient = 0; len(sr.table.pod(r).Missing()) == 0 {
		return false
	}
	if due := r.ensured + ensureAgain; r.ensured != 0 && sr.env.Now < due && slices.Equal(r.asked, sr.table.pod(r).Begun()) {
		sr.env.Wake(due)
		r.patient = due
		return false
	}
	return true
}

func (sr *starter) ensure(r *record) {
	if sr.roster.Subnets.Awaited() {
		r.retryAt = sr.env.Now + turnPause
		return
	}
	mounts := sr.table.mounts(r)
	if sr.storage.Arriving(mounts) {
		r.retryAt = sr.env.Now + arrivalPause
		return
	}
	if until := sr.storage.PairingEnds(mounts); until > sr.env.Now {
		r.retryAt = until
		return
	}
	if volume := sr.storage.Unmade(mounts); volume != "" {
		sr.outbox.give(r, Order{Kind: Provision, Volume: volume, Fill: sr.storage.FillOf(volume)})
		return
	}
	err := sr.storage.Check(mounts)
	if err == nil {
		err = sr.storage.Bind(mounts, func(volume string) string { return sr.table.otherUser(r, volume) })
	}
	if err == nil && (sr.awaitsMount(r) || sr.after.holdUp(r)) {
		return
	}
	o := Order{Kind: Ensure}
	if err == nil {
		err = sr.specs.specify(r, &o)
	}
	if err != nil && sr.table.pod(r).OnlyDebugs() {
		sr.giveUpDebugging(r, configError, err.Error())
		return
	}
	if err != nil {
		if r.message != err.Error() {
			sr.env.Warn(r.about(), configError, "%v", err)
		}
		r.reason, r.message, r.retryAt = configError, err.Error(), sr.env.Now+orderRetryMax
		sr.env.Journal.Note(step.ReportChanged)
		return
	}
	p := sr.table.pod(r)
	r.ensured, r.asked, r.stale, r.claims = sr.env.Now, p.Begun(), false, runtime.ClaimsOf(o.Spec.Volumes)
	r.due = p.Missing()
	sr.files.renewIn(r, sr.specs.tokenAge(r))
	sr.outbox.give(r, o)
}

// restartExited starts a container that has exited and whose policy wants it back, once
// its back-off is over. It reports whether there was one.
func (sr *starter) restartExited(r *record) bool {
	seen, waits := sr.table.pod(r).NextRestart(sr.env.Now)
	if waits {
		sr.env.Journal.Note(step.ReportChanged)
	}
	if seen == nil || sr.awaitsMount(r) {
		return seen != nil
	}
	o := Order{Kind: Restart, Container: seen.Name, Attempt: seen.Attempt + 1}
	err := sr.storage.Check(sr.table.mounts(r))
	if err == nil {
		err = sr.specs.specify(r, &o)
	}
	if err != nil {
		r.reason, r.message, r.retryAt = configError, err.Error(), sr.env.Now+orderRetryMax
		sr.env.Journal.Note(step.ReportChanged)
		return true
	}
	sr.env.Warn(r.about(), "Restarting", "container %s exited with code %d; starting it again (attempt %d)", seen.Name, seen.ExitCode, seen.Attempt+1)
	sr.outbox.give(r, o) // one at a time; the next outcome comes back here
	return true
}

// awaitsMount reports whether a run has to wait until a replicated volume is mounted, and has it say why.
func (sr *starter) awaitsMount(r *record) bool {
	why := sr.storage.Unmounted(sr.table.mounts(r))
	if why != "" {
		r.reason, r.message, r.retryAt = state.AwaitsMount, why, sr.env.Now+orderRetryMax
		r.claims = nil // of an attempt that has failed; they would keep the volume from being renamed
		sr.env.Journal.Note(step.ReportChanged)
	}
	return why != ""
}

// failed takes the error of an order, and sets when the run tries again. arrived: its image has come meanwhile.
func (sr *starter) failed(r *record, o *Order, err *runtime.Error, arrived bool) {
	if err.Kind == runtime.Pulling { // no failure
		r.reason, r.message = string(err.Kind), err.Err.Error()
		if o.Kind == Provision {
			r.reason = state.Restoring
		}
		if !arrived {
			r.pulling = min(max(2*r.pulling, pullingFirst), pullingMax)
			r.retryAt = sr.env.Now + r.pulling
		}
		return
	}
	if o.Kind == Ensure && sr.table.pod(r).OnlyDebugs() {
		sr.giveUpDebugging(r, string(err.Kind), err.Error())
		return
	}
	r.pulling = 0
	r.failed++
	r.retryAt = sr.env.Now + pod.RetryAfter(err.Kind, r.failed)
	r.reason, r.message = string(err.Kind), err.Error()
	if o.Fill.Claim != "" {
		r.reason = state.RestoreFailed
	}
	if kind := err.Kind; (o.Kind == Ensure || o.Kind == Provision) && elsewhere(kind, r) {
		r.refused = string(kind)
		sr.admission.turnOut(r)
	}
	if o.Kind == Ensure || o.Kind == Restart {
		sr.passOn(r)
	}
	if o.Kind == Stop {
		r.stopped = false
	}
	sr.env.Warn(r.about(), pod.FailureEvent(err.Kind, r.failed), "%s", r.message)
}

// elsewhere reports whether a run that failed here for want of something may start on
// another node: a node's own address will be there again, one that a template names may be
// another node's.
func elsewhere(kind runtime.Kind, r *record) bool {
	return kind == runtime.PortTaken || kind == runtime.NoDiskSpace || kind == runtime.CannotMount || kind == runtime.NoAddress && len(wishes(r.template)) > 0
}

// giveUpDebugging takes the failure of an order that was only for ephemeral containers. The pod is no worse for it.
func (sr *starter) giveUpDebugging(r *record, reason, why string) {
	sr.table.pod(r).GiveUp(pod.Trouble{Reason: reason, Message: why, Failed: 1})
	r.reason, r.message, r.pulling = "", "", 0
	sr.env.Warn(r.about(), "Failed", "an ephemeral container cannot start, and is not tried again: %s", why)
	sr.agenda.podsChanged()
}
