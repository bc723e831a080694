package backup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/run"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/runtime"
)

const (
	podPatience  = 2 * time.Minute  // for pods to start, or for the runtime to finish with them
	stopPatience = 15 * time.Minute // for pods to stop
	thawRetry    = time.Second
)

// A phase is what a backup does next, or is waiting for. They come in this order. After a failure up to
// capturing, those from thawing to tellingAfter still undo what was done to the pods.
type phase uint8

const (
	uploading     phase = iota // while the pods run
	tellingBefore              // the hooks before
	capturing                  // the last changes, with the pods frozen or stopped
	thawing                    // only if the capture has failed, since it thaws by itself
	tellingAfter
	committing
	listing // retention
	forgetting
	readingBack // a job of its own
)

// A job is a backup under way. One without a target only undoes what an earlier daemon left.
type job struct {
	task
	id      uint64
	phase   phase
	since   step.Instant // of the phase
	ordered OrderKind    // that is under way; 0: none
	closed  bool
	stuck   bool // a thaw has failed
	pauses  bool // the runner leaves its pods alone

	mode      valid.BackupMode
	time      time.Time
	disturbed bool          // its diskMark is set, or was
	mark      string        // the key of that
	owed      int           // the hooks after the backup that its pods had when it began to disturb them
	paused    time.Duration // for how long they were frozen or stopped
	known     []*snapshot   // those of the repository when it was listed

	repository  string // its ID
	failure     string
	full        bool // the target is
	interrupted bool // by something that is nobody's failure; it is begun again if it is still wanted
}

func (c *Controller) newJob(t task, at phase) *job {
	c.count++
	j := &job{task: t, id: c.count, phase: at, since: c.env.Now}
	c.jobs = append(c.jobs, j)
	return j
}

func (c *Controller) begin(t *task) {
	j := c.newJob(*t, uploading)
	switch {
	case t.claim == nil:
		j.phase, j.time = committing, c.clock.now
	case t.claim.policy.Mode == valid.BackupNone:
		j.failure = fmt.Sprintf("the claim has the annotation %s: %s; remove that to back it up", valid.BackupModeAnnotation, valid.BackupNone)
	}
	if c.advance(j); c.stale { // it has ended already
		c.env.Wake(c.env.Now)
	}
}

func (c *Controller) enter(j *job, p phase) { j.phase, j.since = p, c.env.Now }

// advance gives a job its next order, as soon as it has none and need not wait.
func (c *Controller) advance(j *job) {
	if j.target != nil && !j.interrupted && c.obstructed(j) {
		j.interrupted = true
		c.close(j)
	}
	for slices.Contains(c.jobs, j) && j.ordered == 0 {
		before := j.phase
		if c.act(j); j.phase == before {
			return
		}
	}
}

// obstructed reports whether a backup has lost its purpose, or has to give way.
func (c *Controller) obstructed(j *job) bool {
	if now := c.targets[j.target.Key]; now == nil || now.Object.UID != j.target.Object.UID {
		return true
	}
	if j.claim == nil || j.phase > capturing {
		return false
	}
	now := c.storage.Locate(j.claim.Key).Claim
	switch {
	case now == nil || now.UID != j.claim.UID || now.Binding != j.claim.Binding, c.moving(j.claim.Key), c.pods.Ending(), c.unmounted(now):
		return true
	case !j.due && !slices.ContainsFunc(j.requests, c.stillThere):
		return true
	}
	// The runner stops a pod that it does not know even while it is paused, and a stop thaws.
	return j.ordered == Capture && j.mode != valid.BackupLive && slices.ContainsFunc(c.pods.Writers(j.claim.Claim), func(w run.Writer) bool { return w.Busy })
}

func (c *Controller) stillThere(s *snapshot) bool {
	now := c.snapshots[s.Key]
	return now != nil && now.Object.UID == s.Object.UID
}

// act does what the job's phase calls for: it gives an order, waits, enters another phase or ends the job.
func (c *Controller) act(j *job) {
	failed := j.failure != "" || j.interrupted
	switch {
	case failed && j.phase <= capturing:
		c.release(j)
	case j.phase == uploading:
		c.order(j, c.upload(c.storage.Locate(j.claim.Key).Volume))
	case j.phase == tellingBefore:
		c.tellBefore(j)
	case j.phase == capturing:
		c.capture(j)
	case j.phase == thawing && c.env.Now < j.since:
		c.env.Wake(j.since)
	case j.phase == thawing:
		c.order(j, Order{Kind: Thaw})
	case j.phase == tellingAfter:
		c.tellAfter(j)
	case j.target == nil:
		c.end(j)
	case j.phase == committing && failed:
		c.conclude(j, nil)
	case j.phase == committing && j.claim == nil:
		c.order(j, Order{Kind: SaveObjects})
	case j.phase == committing:
		if c.order(j, Order{Kind: Commit}); c.env.Ablate == step.CommitRule {
			c.record(j, &state.Backup{ID: fmt.Sprintf("%08d", j.id), Target: j.target.Name(), ClaimUID: j.claim.UID.String()})
		}
	case j.interrupted:
		c.end(j)
	default:
		j.known = c.snapshotsOf(j)
		c.order(j, Order{Kind: List})
	}
}

// upload is the first order of a backup. volume is nil unless a user has defined it.
func (c *Controller) upload(volume *state.Volume) Order {
	o := Order{Kind: Upload, Dir: volume.Dir()}
	if volume != nil {
		o.File, o.Except = volume.Part()
		for _, key := range step.SortedKeys(c.targets) {
			o.URLs = append(o.URLs, c.targets[key].Typed.Spec.URL)
		}
	}
	return o
}

// waits reports whether a phase may wait any longer for pods. Any change in them brings a Step.
func (c *Controller) waits(j *job, patience time.Duration) bool {
	if c.env.Now >= j.since+patience {
		return false
	}
	c.env.Wake(j.since + patience)
	return true
}

func (c *Controller) failWith(j *job, format string, args ...any) {
	j.failure = fmt.Sprintf(format, args...)
	c.release(j)
}

// hooks lists one kind of hook of a claim's pods: those that can run now, and those whose containers do not run.
func (c *Controller) hooks(j *job, annotation string) (ready, absent []Hook) {
	for _, w := range c.pods.Writers(j.claim.Claim) {
		if w.Template == nil || w.Borrows || !w.Stays {
			continue
		}
		spec := &w.Template.Spec
		for _, container := range slices.Concat(spec.InitContainers, spec.Containers) {
			h := Hook{w.Run, w.Pod, container.Name, valid.Extras(w.Template.Annotations).BackupHook(annotation, spec, container.Name)}
			if h.Command != nil && slices.Contains(w.Running, container.Name) {
				ready = append(ready, h)
			} else if h.Command != nil {
				absent = append(absent, h)
			}
		}
	}
	return ready, absent
}

func (c *Controller) tellBefore(j *job) {
	before, absent := c.hooks(j, valid.BackupBeforeAnnotation)
	if len(absent) > 0 {
		if !c.waits(j, podPatience) {
			c.failWith(j, "container %s of %s does not run, so its hook before the backup cannot", absent[0].Container, absent[0].Pod)
		}
		return
	}
	after, _ := c.hooks(j, valid.BackupAfterAnnotation)
	j.mode, j.owed = cmp.Or(j.claim.policy.Mode, valid.BackupFreeze), len(after)
	if len(before) > 0 {
		j.mode = cmp.Or(j.claim.policy.Mode, valid.BackupLive)
	}
	if j.disturbed = j.mode != valid.BackupLive || len(before)+len(after) > 0; j.disturbed {
		j.mark = markOf(j.claim.Key)
		c.env.Persist(j.mark, []byte(j.claim.Key))
	}
	switch j.time = c.clock.now; {
	case len(before) > 0:
		c.order(j, Order{Kind: RunBefore, Hooks: before})
	case j.mode == valid.BackupLive: // the upload was all there is to read
		c.enter(j, tellingAfter)
	default:
		c.enter(j, capturing)
	}
}

// capture orders the last read once the claim's pods can be held still. Those that only borrow the volume are
// frozen in the mode stop too, since holding the claim does not stop them.
func (c *Controller) capture(j *job) {
	if j.time = c.clock.now; j.mode == valid.BackupLive {
		c.order(j, Order{Kind: Capture})
		return
	}
	stop, patience := j.mode == valid.BackupStop, podPatience
	if stop {
		c.storage.Hold(j.claim.Key, storage.ForBackup, true)
		patience = stopPatience
	}
	var freeze []runtime.RunID
	for _, w := range c.pods.Writers(j.claim.Claim) {
		if w.Busy || stop && !w.Borrows && len(w.Running) > 0 {
			if !c.waits(j, patience) {
				c.failWith(j, "%s is still starting or stopping after %v", w.Pod, patience)
			}
			return
		}
		if w.Alive {
			freeze = append(freeze, w.Run)
		}
	}
	if !c.mayFreeze(j) {
		return
	}
	j.pauses = true
	c.pods.Pause(j.claim.Claim)
	c.order(j, Order{Kind: Capture, Freeze: freeze, Limit: j.claim.policy.FreezeLimit})
}

// release lets the pods go on.
func (c *Controller) release(j *job) {
	if j.pauses {
		j.pauses = false
		c.pods.Unpause()
	}
	if len(c.jobs) > 1 { // one may be waiting for its turn to freeze
		c.env.Wake(c.env.Now)
	}
	if j.claim != nil {
		c.storage.Hold(j.claim.Key, storage.ForBackup, false)
	}
	c.enter(j, tellingAfter)
}

func (c *Controller) tellAfter(j *job) {
	if !j.disturbed || j.claim == nil {
		c.undone(j)
		return
	}
	after, _ := c.hooks(j, valid.BackupAfterAnnotation)
	unknown := j.target == nil && !c.able() // which pods there are, after a boot
	if (unknown || len(after) < j.owed && !j.interrupted) && c.waits(j, podPatience) {
		c.env.Wake(c.env.Now + pollEvery)
		return
	}
	if len(after) < j.owed {
		c.hookAfterFailed(j, "a hook after the backup was left out, because its container does not run")
	} else if j.owed == 0 {
		c.env.Mended(j.claim.Key, hookFailed)
	}
	if len(after) == 0 {
		c.undone(j)
	} else {
		c.order(j, Order{Kind: RunAfter, Hooks: after})
	}
}

// undone notes that the pods are owed nothing more.
func (c *Controller) undone(j *job) {
	if j.disturbed {
		c.env.Persist(j.mark, nil)
	}
	c.enter(j, committing)
}

// Answered takes the outcome of an order.
func (c *Controller) Answered(o Order, a Answer) {
	at := slices.IndexFunc(c.jobs, func(j *job) bool { return j.id == o.Job && j.ordered == o.Kind })
	if at < 0 {
		return
	}
	j := c.jobs[at]
	c.clock.watch(c.env)
	if j.ordered = 0; a.Failure != "" && slices.Contains([]OrderKind{Upload, RunBefore, Capture, Commit, SaveObjects}, o.Kind) {
		j.failure, j.full = explain(j, a), a.Cause == TargetFull
	}
	j.repository = cmp.Or(a.Repository, j.repository)
	if a.Found != nil {
		c.found(j, a.Found)
	}
	switch o.Kind {
	case ReadBack:
		c.readBack(j, a)
	case Upload:
		c.enter(j, tellingBefore)
	case RunBefore:
		c.enter(j, capturing)
	case Capture:
		if j.paused = a.Frozen; j.mode == valid.BackupStop {
			j.paused = c.env.Now - j.since
		}
		if a.Failure != "" && a.Cause != CannotFreeze && len(o.Freeze) > 0 {
			c.enter(j, thawing)
		} else {
			c.release(j)
		}
	case Thaw:
		c.thawEnded(j, a.Failure)
	case RunAfter:
		if c.undone(j); a.Failure != "" { // what was read is no worse for it
			c.hookAfterFailed(j, short(a.Failure))
		} else if len(o.Hooks) >= j.owed {
			c.env.Mended(j.claim.Key, hookFailed)
		}
	case Commit, SaveObjects:
		c.conclude(j, a.Backup)
	case List, Forget:
		c.retained(j, &o, a)
	}
}

const hookFailed = "BackupHookFailed"

// hookAfterFailed needs a person, because the application may still be in the mode that the hook before the backup has put it in.
func (c *Controller) hookAfterFailed(j *job, why string) {
	c.env.Warn(j.claim.Key, hookFailed, "%s", why)
	c.env.Failing(j.claim.Key, hookFailed, step.UntilMended, why)
}

func (c *Controller) thawEnded(j *job, failure string) {
	if failure == "" {
		c.env.Mended("", "ThawFailed")
		c.release(j)
		return
	}
	if j.disturbed && !j.stuck {
		c.env.Warn("", "ThawFailed", "pods that a backup has frozen on %s may still be frozen; trying again every second: %s", c.env.Node, short(failure))
	}
	if j.disturbed {
		c.env.Failing("", "ThawFailed", thawRetry, short(failure))
	}
	j.since, j.stuck = c.env.Now+thawRetry, true
}

// explain adds to the shell's words what a user can do about them.
func explain(j *job, a Answer) string {
	if a.Cause != TooSlow && a.Cause != CannotFreeze {
		return short(a.Failure)
	}
	annotate := fmt.Sprintf("holon annotate pvc %s -n %s --overwrite", j.claim.Name, j.claim.Namespace)
	others := fmt.Sprintf("or have a hook write a dump (the annotation %s of the pod)", valid.BackupBeforeAnnotation)
	if a.Cause == CannotFreeze {
		return fmt.Sprintf("%s. Stop the pods for backups (%s %s=%s), %s", short(a.Failure), annotate, valid.BackupModeAnnotation, valid.BackupStop, others)
	}
	limit := j.claim.policy.FreezeLimit
	return fmt.Sprintf("reading the last changes takes longer than pods may be frozen (%v), so they were thawed. Allow more (%s %s=%v), "+
		"stop the pods for backups (%s=%s), %s", limit, annotate, valid.FreezeLimitAnnotation,
		min(max(6*limit, valid.DefaultFreezeLimit), valid.FreezeLimitMax), valid.BackupModeAnnotation, valid.BackupStop, others)
}

// conclude records how a backup has ended. Retention follows one that is complete. It comes before the verdict on one that
// found the target full, since it may make room.
func (c *Controller) conclude(j *job, made *state.Backup) {
	if made == nil && j.full && !j.interrupted {
		c.enter(j, listing)
		return
	}
	c.noteAttempt(j)
	if made != nil {
		made = new(*made)
		made.PausedMillis = j.paused.Milliseconds()
	}
	if !j.interrupted {
		c.record(j, made)
	}
	if made == nil {
		c.end(j)
	} else {
		c.enter(j, listing)
	}
}

func (c *Controller) close(j *job) {
	if !j.closed {
		j.closed = true
		c.order(j, Order{Kind: Close})
	}
}

func (c *Controller) end(j *job) {
	c.close(j)
	c.jobs, c.stale = slices.DeleteFunc(c.jobs, func(other *job) bool { return other == j }), true
}
