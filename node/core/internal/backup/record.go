package backup

import (
	"fmt"
	"strings"
	"time"

	"holon/crdt/state"
)

// messageMax bounds what is recorded of a failure, in bytes.
const messageMax = 1024

func short(text string) string {
	if len(text) > messageMax {
		text = text[:messageMax-3] + "..."
	}
	return strings.ToValidUTF8(text, "?")
}

// record writes the outcome of a job wherever it is shown; made is nil if it has failed.
func (c *Controller) record(j *job, made *state.Backup) {
	t := j.target
	single := state.BackupOutcome{Target: t.Object.UID.String(), URL: t.Typed.Spec.URL, Good: made, Error: j.failure}
	overall := single
	if overall.Request, overall.Repository = j.request, j.repository; made == nil {
		overall.Good, overall.Repository = j.outcome().Good, j.outcome().Repository
	}
	if j.claim == nil {
		c.announce(j, t.Key, "the cluster's objects", made)
		c.written(j, t.Key, c.env.Set(t.Key, t.Object.UID, map[string][]byte{state.BackupRegister: state.EncodeRegister(overall)}))
		return
	}
	c.announce(j, j.claim.Key, "the claim", made)
	answered := false
	for _, s := range j.requests {
		if c.stillThere(s) {
			answered = true
			c.recordIn(j, s, single)
		}
	}
	if now := c.storage.Locate(j.claim.Key).Claim; now == nil || now.UID != j.claim.UID {
		return
	}
	c.written(j, j.claim.Key, c.env.Set(j.claim.Key, j.claim.UID, map[string][]byte{state.ClaimBackupRegister(t.Name()): state.EncodeRegister(overall)}))
	if made != nil && !answered {
		c.createSnapshot(j, single, false)
	}
}

func (c *Controller) recordIn(j *job, s *snapshot, o state.BackupOutcome) {
	c.written(j, s.Key, c.env.Set(s.Key, s.Object.UID, map[string][]byte{state.BackupRegister: state.EncodeRegister(o)}))
}

// written takes the result of a write. A backup whose outcome could not be stored would be due again at once.
func (c *Controller) written(j *job, key state.Key, err error) {
	if err != nil {
		c.env.Warn(key, "BackupFailed", "cannot record what became of a backup: %v", err)
		c.attempts[j.subject()] = &attempts{last: c.env.Now, retryAt: c.env.Now + retryMax}
	}
}

func (c *Controller) announce(j *job, about state.Key, what string, made *state.Backup) {
	if made == nil {
		c.env.Warn(about, "BackupFailed", "%s could not back up %s to %s: %s", c.env.Node, what, j.target.Name(), j.failure)
		return
	}
	pause := ""
	if j.paused > 0 {
		pause = fmt.Sprintf("; its pods were paused for %v (%s)", j.paused.Round(time.Millisecond), j.mode)
	}
	c.env.Info(about, "BackupCompleted", "%s backed up %s to %s as %.8s: %d bytes, %d added%s", c.env.Node, what, j.target.Name(), made.ID, made.Bytes, made.Added, pause)
}

// createSnapshot makes the VolumeSnapshot of a backup that nobody asked for, or of a kept one whose own is lost.
func (c *Controller) createSnapshot(j *job, o state.BackupOutcome, kept bool) {
	const stemMax = 220 // so that the name has at most 253 characters
	made, format := j.time, "%s-%s-%.8s"
	if kept {
		made, format = o.Good.Time.UTC(), "%s-%s-%.8s-kept"
	}
	stem := strings.TrimRight(j.claim.Name[:min(len(j.claim.Name), stemMax)], ".-")
	key := state.MakeKey(state.VolumeSnapshots, j.claim.Namespace, fmt.Sprintf(format, stem, made.Format("20060102-1504"), o.Good.ID))
	if c.snapshots[key] != nil {
		return
	}
	registers, err := c.env.Kinds.Of(key).Flatten(map[string]any{
		"metadata": map[string]any{"creationTimestamp": made.Format(time.RFC3339), "labels": map[string]any{state.BackupExpires: fmt.Sprint(!kept)}},
		"spec":     map[string]any{"source": map[string]any{"persistentVolumeClaimName": j.claim.Name}, "volumeSnapshotClassName": j.target.Name()},
	})
	if err == nil {
		registers[state.BackupRegister] = state.EncodeRegister(o)
		err = c.env.Create(key, "volume snapshot", registers)
	}
	c.written(j, key, err)
}
