package backup

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
)

const (
	// overdueAfter is how long after its time a backup may still be waiting for its turn, or be under way.
	overdueAfter = time.Hour
	// warnEvery is how often the Event of an overdue backup is repeated: nodes keep Events for that long.
	warnEvery = time.Hour
)

// show publishes the targets, the requests, and the other VolumeSnapshots that have changed.
func (c *Controller) show() {
	warned := map[subject]step.Instant{}
	for _, key := range step.SortedKeys(c.targets) {
		t := c.targets[key]
		status := c.targetStatus(t)
		if c.board.Outdated(key, c.inputs(key, status)) {
			c.board.Publish(key, t.Face(status), c.env.Token(key))
		}
		c.warnOverdue(t, status, warned)
	}
	c.warned = warned
	for key := range c.requests {
		c.reshow[key] = true
	}
	for _, key := range step.SortedKeys(c.reshow) {
		if s := c.snapshots[key]; s != nil {
			if status := c.snapshotStatus(s); c.board.Outdated(key, c.inputs(key, status)) {
				c.board.Publish(key, s.Face(status), c.env.Token(key))
			}
		} else if c.targets[key] == nil {
			c.board.RetractIfShown(key)
		}
	}
	c.reshow = map[state.Key]bool{}
}

// inputs are what the board compares to tell whether an object has to be published again.
func (c *Controller) inputs(key state.Key, status any) string {
	return fmt.Sprintf("%d %s", c.env.Token(key), state.EncodeRegister(status))
}

func (c *Controller) targetStatus(t *target) *state.BackupTargetStatus {
	status := &state.BackupTargetStatus{Objects: c.stateOf(&task{target: t})}
	for _, key := range step.SortedKeys(c.claims) {
		cl := c.claims[key]
		status.Claims = append(status.Claims, state.ClaimBackup{
			Namespace: cl.Namespace, Name: cl.Name, UID: cl.UID.String(), BackupState: c.stateOf(&task{target: t, claim: cl}),
		})
	}
	c.showDamage(t, status)
	return status
}

func (c *Controller) stateOf(t *task) state.BackupState {
	last := t.outcome()
	s := state.BackupState{Phase: state.BackupCurrent, LastGood: last.Good, Request: last.Request}
	switch missed, overdue := c.overdue(t); {
	case t.claim != nil && t.claim.policy.Mode == valid.BackupNone:
		s.Phase = state.BackupExcluded
	case last.Error != "":
		s.Phase, s.Message = state.BackupFailed, last.Error
	case overdue:
		s.Phase, s.Message = state.BackupOverdue, fmt.Sprintf("the backup that was due at %s has not been completed", missed.Format("2006-01-02 15:04 MST"))
		if t.claim != nil && c.hindrance(t.claim.Claim) != "" {
			s.Message += ": " + c.hindrance(t.claim.Claim)
		}
	case last.Good == nil:
		s.Phase = state.BackupPending
	}
	return s
}

// overdue finds the first scheduled time after the last good backup, and reports whether that is too long ago.
// If it is not yet, it asks for a look when it will be.
func (c *Controller) overdue(t *task) (missed time.Time, is bool) {
	if t.target.Typed.Spec.Suspend || !c.clock.known {
		return missed, false
	}
	since, grace := t.target.Typed.CreationTimestamp.Time, time.Duration(0)
	switch good := t.outcome().Good; {
	case good != nil:
		since = good.Time.Time
	case t.claim != nil:
		if t.claim.created.After(since) {
			since = t.claim.created
		}
		if t.claim.appeared != 0 { // it may have been without data for long
			grace = t.claim.appeared + overdueAfter - c.env.Now
		}
	}
	missed, ok := t.target.times.Next(since)
	if left := max(missed.Add(overdueAfter).Sub(c.clock.now), grace); ok && left > 0 {
		c.lookIn(left)
		return missed, false
	}
	return missed, ok
}

// hindrance says why no node can back up a claim that has data; empty if one can.
func (c *Controller) hindrance(cl *state.Claim) string {
	switch {
	case c.storage.Lost(cl):
		return fmt.Sprintf("its data is no longer on %s", cl.Node)
	case !c.roster.Live(cl.Node):
		return fmt.Sprintf("%s, which has its data, is unreachable", cl.Node)
	}
	return ""
}

// warnOverdue has one node of each side record Events for a target's overdue backups, and adds them to warned.
func (c *Controller) warnOverdue(t *target, status *state.BackupTargetStatus, warned map[subject]step.Instant) {
	if !c.able() || !c.leads(t) {
		return
	}
	warn := func(claim state.Key, s *state.BackupState) {
		of := subject{t.Key, claim}
		if s.Phase != state.BackupOverdue {
			return
		}
		if warned[of] = c.warned[of]; warned[of] == 0 || c.env.Now >= warned[of]+warnEvery {
			warned[of] = c.env.Now
			c.env.Warn(cmp.Or(claim, t.Key), "BackupOverdue", "at %s, %s", t.Name(), s.Message)
		}
		c.lookIn(warned[of] + warnEvery - c.env.Now)
	}
	warn("", &status.Objects)
	for i := range status.Claims {
		cl := &status.Claims[i]
		warn(state.MakeKey(state.Claims, cl.Namespace, cl.Name), &cl.BackupState)
	}
}

func (c *Controller) snapshotStatus(s *snapshot) *state.VolumeSnapshotStatus {
	if s.Outcome.Error != "" {
		return &state.VolumeSnapshotStatus{Error: &state.VolumeSnapshotError{Message: s.Outcome.Error}}
	}
	if s.Outcome.Good == nil {
		return &state.VolumeSnapshotStatus{Waiting: c.awaited(s)}
	}
	backup := *s.Outcome.Good
	status := &state.VolumeSnapshotStatus{CreationTime: &backup.Time, RestoreSize: resource.NewQuantity(backup.Bytes, resource.BinarySI), Backup: &backup}
	for _, key := range step.SortedKeys(c.targets) { // the target may have been made again, under another name too
		if t := c.targets[key]; t.Typed.Spec.URL == s.Outcome.URL && (!status.ReadyToUse || t.Name() == s.Outcome.Good.Target) {
			status.ReadyToUse, backup.Target = true, t.Name()
		}
	}
	if !status.ReadyToUse {
		status.Error = &state.VolumeSnapshotError{Message: fmt.Sprintf("its BackupTarget %s was deleted; create one with the same URL to use it", backup.Target)}
	}
	return status
}

// awaited says what a request waits for.
func (c *Controller) awaited(s *snapshot) string {
	switch cl := c.storage.Locate(claimOf(s)).Claim; {
	case len(c.targets) == 0:
		return "there is no BackupTarget; 'holon backup to URL' creates one"
	case c.targetOf(s) == nil:
		return fmt.Sprintf("there is no BackupTarget named %s", s.Typed.Spec.Class)
	case cl == nil:
		return fmt.Sprintf("there is no claim named %s", s.Typed.Spec.Source.Claim)
	case c.storage.Locate(cl.Key).Volume.Remote():
		return "its data is on an NFS server, which holon does not back up; do that on the server"
	case cl.Node == "":
		return "the claim has no data yet"
	case cl.Replicated():
		return cmp.Or(c.hindrance(cl), fmt.Sprintf("%s is making it, or another backup before it, or waits for its volume to be mounted", cl.Node))
	default:
		return cmp.Or(c.hindrance(cl), fmt.Sprintf("%s is making it, or another backup before it", cl.Node))
	}
}

// Audit looks for a claim that is held without a backup that needs it, for what is kept or shown otherwise
// than the records say, and for a backup that is due and that nobody begins.
func (c *Controller) Audit(say step.Say) {
	for key := range c.storage.Claims() {
		needed := slices.ContainsFunc(c.jobs, func(j *job) bool {
			return j.claim != nil && j.claim.Key == key && (j.phase == capturing || j.phase == thawing)
		})
		if c.storage.HeldFor(key, storage.ForBackup) && !needed {
			say("%s is held for a backup that does not need that", key)
		}
		if c.stale || len(c.targets) == 0 {
			continue
		}
		if kept, fresh := c.claims[key], c.readClaim(key); (kept == nil) != (fresh == nil) || kept != nil && !reflect.DeepEqual(kept.outcomes, fresh.outcomes) {
			say("the backups of %s are not kept as they are recorded", key)
		}
	}
	if c.stale {
		return
	}
	defer func(at step.Instant) { c.lookAt = at }(c.lookAt) // what follows asks for looks
	for key, t := range c.targets {
		if !c.board.Shows(key, c.inputs(key, c.targetStatus(t))) {
			say("%s is not shown as its backups stand", key)
		}
	}
	for key, s := range c.snapshots {
		if !c.board.Shows(key, c.inputs(key, c.snapshotStatus(s))) {
			say("%s is not shown as its backup stands", key)
		}
	}
	if polls := c.lookAt != 0 && c.lookAt <= c.env.Now+pollEvery; len(c.jobs) == 0 && c.able() && !polls {
		for _, t := range c.tasks() {
			if t.due || t.requested() {
				say("the backup of %v is due, and nobody begins it", t.subject())
			}
		}
	}
}
