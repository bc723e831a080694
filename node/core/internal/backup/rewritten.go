package backup

import (
	"cmp"
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// restic gives a snapshot a new ID when it tags, rewrites or repairs it. That is still the same backup.

// followRewrites gives VolumeSnapshots the IDs that their backups have now.
func (c *Controller) followRewrites(j *job, a *Answer) {
	if j.claim == nil || len(a.Originals) == 0 {
		return
	}
	for _, key := range step.SortedKeys(c.snapshots) {
		s := c.snapshots[key]
		was := cmp.Or(s.Outcome.Good, &state.Backup{ID: goneID(s)})
		if claimOf(s) != j.claim.Key || was.ID == "" || s.Outcome.URL != j.target.Typed.Spec.URL {
			continue
		}
		if now := a.successor(was); now != nil {
			c.recordIn(j, s, state.BackupOutcome{Target: j.target.Object.UID.String(), URL: s.Outcome.URL, Good: now})
		}
	}
}

// successor is the listed backup that has taken the place of another; nil if that is still there, or gone. After two rewrites
// it no longer names the first ID, but still has its time and its node.
func (a *Answer) successor(was *state.Backup) *state.Backup {
	if slices.ContainsFunc(a.Listed, func(b state.Backup) bool { return b.ID == was.ID }) {
		return nil
	}
	var alike *state.Backup
	for i := range a.Listed {
		switch b := &a.Listed[i]; {
		case a.Originals[b.ID] == "":
		case a.Originals[b.ID] == was.ID:
			return b
		case b.Node == was.Node && b.ClaimUID == was.ClaimUID && b.Time.Unix() == was.Time.Unix():
			alike = b
		}
	}
	return alike
}

// pinRewrites keeps what restic has made of a backup that is kept. Its user may be about to forget the original.
func (a *Answer) pinRewrites(pinned map[string]bool) {
	for _, id := range step.SortedKeys(a.Originals) {
		pinned[id] = pinned[id] || pinned[a.Originals[id]]
	}
}
