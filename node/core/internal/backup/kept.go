package backup

import (
	"maps"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// A VolumeSnapshot that does not expire keeps its backup. The repository has a note of that too, which goes only when this
// node knows that the VolumeSnapshot has let go. A record that is merely not here proves nothing.

func keeperOf(s *snapshot) state.BackupKeeper {
	return state.BackupKeeper{Key: s.Key, UID: s.Object.UID, Birth: s.Object.Birth.Dot}
}

// keeper is the first of a job's requests that is to keep its backup; nil if there is none.
func (j *job) keeper() *state.BackupKeeper {
	for _, s := range j.requests {
		if !expires(s) {
			return new(keeperOf(s))
		}
	}
	return nil
}

// The error of a VolumeSnapshot whose backup was not found is all that it has of the ID, also from earlier versions.
const goneBefore, goneAfter = "its backup ", " is no longer at the target"

// goneID is the backup that a VolumeSnapshot has lost; empty if it has not.
func goneID(s *snapshot) string {
	rest, begins := strings.CutPrefix(s.Outcome.Error, goneBefore)
	if id, ends := strings.CutSuffix(rest, goneAfter); begins && ends {
		return id
	}
	return ""
}

// recordGone fails a VolumeSnapshot whose backup is missing. That counts as damage of the target that the outcome names. So
// the first backup to a target, which is how a user begins anew, leaves the name of the one before.
func (c *Controller) recordGone(j *job, s *snapshot) {
	gone := state.BackupOutcome{Target: s.Outcome.Target, URL: s.Outcome.URL, Error: goneBefore + s.Outcome.Good.ID + goneAfter}
	if j.outcome().Good != nil {
		gone.Target = j.target.Object.UID.String()
	}
	c.recordIn(j, s, gone)
}

// letGo reports whether a keeper is known to be deleted, or to expire now.
func (c *Controller) letGo(k state.BackupKeeper) bool {
	if s := c.snapshots[k.Key]; s != nil && s.Object.UID == k.UID {
		return expires(s)
	}
	if rec := c.env.Records.Record(k.Key); rec != nil && rec.Objects[k.UID] != nil {
		return rec.Objects[k.UID].Dead != nil
	}
	return k.Key != "" && (c.env.Records.Purged(k.UID) || c.env.Records.Vanished(k.Key, k.UID, k.Birth))
}

// reconcileKept brings the VolumeSnapshots and the notes of a listed repository in line. It returns the changes to the
// notes, and the backups that they protect afterwards.
func (c *Controller) reconcileKept(j *job, a *Answer) (changes Keeping, protected map[string]bool) {
	if protected = map[string]bool{}; j.claim == nil {
		return changes, protected
	}
	keepers := c.keepers(j)
	for _, id := range slices.Sorted(maps.Keys(a.Kept)) {
		if protected[id] = keepers[id] != nil || !c.letGo(a.Kept[id]); !protected[id] {
			changes.Release = append(changes.Release, id)
		}
	}
	for _, b := range a.Listed {
		found := state.BackupOutcome{Target: j.target.Object.UID.String(), URL: j.target.Typed.Spec.URL, Good: &b}
		switch s, noted := keepers[b.ID], a.Kept[b.ID]; {
		case s != nil:
			if protected[b.ID] = true; goneID(s) == b.ID {
				c.recordIn(j, s, found)
			}
			if noted != keeperOf(s) {
				changes.Keep = append(changes.Keep, Kept{b.ID, keeperOf(s)})
			}
		case protected[b.ID] && c.snapshots[noted.Key] == nil && !c.unheard(b.Node):
			c.createSnapshot(j, found, true) // or nobody could see the backup, or let it go
			if s := c.keepers(j)[b.ID]; s != nil {
				changes.Keep = append(changes.Keep, Kept{b.ID, keeperOf(s)})
			}
		}
	}
	return changes, protected
}

// keepers finds the VolumeSnapshots of a claim that do not expire, by their backups.
func (c *Controller) keepers(j *job) map[string]*snapshot {
	keepers := map[string]*snapshot{}
	for _, key := range step.SortedKeys(c.snapshots) {
		if s := c.snapshots[key]; !expires(s) && claimOf(s) == j.claim.Key {
			for _, id := range append(c.answers(s), goneID(s)) {
				keepers[id] = s
			}
		}
	}
	return keepers
}
