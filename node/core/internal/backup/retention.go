package backup

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/step"
)

// shownMax bounds the VolumeSnapshots that expire, for one claim at one target. The backups of older ones stay at the target.
const shownMax = 100

// snapshotsOf lists the VolumeSnapshots of the backups in a job's repository, the newest first.
func (c *Controller) snapshotsOf(j *job) (list []*snapshot) {
	if j.claim == nil {
		return nil
	}
	uid := j.claim.UID.String()
	for _, key := range step.SortedKeys(c.snapshots) {
		if s := c.snapshots[key]; s.Outcome.Good != nil && s.Outcome.Good.ClaimUID == uid && s.Outcome.URL == j.target.Typed.Spec.URL {
			list = append(list, s)
		}
	}
	slices.SortStableFunc(list, func(a, b *snapshot) int { return b.Outcome.Good.Time.Compare(a.Outcome.Good.Time.Time) })
	return list
}

const notRemoved = "BackupsNotRemoved"

// removalsApartMax is how far apart two failed removals may be and still count as one lasting failure: a weekly schedule, and a day.
const removalsApartMax = 8 * 24 * time.Hour

// retained takes the outcome of List or Forget. The VolumeSnapshots go before their backups do, so that none that
// is shown as ready has lost its backup, whenever this node crashes.
func (c *Controller) retained(j *job, o *Order, a Answer) {
	t := c.targets[j.target.Key]
	about := cmp.Or(j.subject().claim, j.subject().target)
	if a.Failure != "" && !j.interrupted && !j.full {
		c.env.Warn(about, notRemoved, "%s cannot remove old backups from %s, and tries again after the next backup: %s",
			c.env.Node, j.target.Name(), short(a.Failure))
		c.env.Failing(about, notRemoved, removalsApartMax, "at "+j.target.Name()+": "+short(a.Failure))
	} else if a.Failure == "" && j.phase == forgetting {
		c.env.Mended(about, notRemoved)
	}
	if a.Failure != "" || j.phase == forgetting || t == nil || t.Object.UID != j.target.Object.UID || j.interrupted {
		c.endRetention(j, a.Failure == "" && len(o.IDs) > 0)
		return
	}
	c.followRewrites(j, &a)
	keeping, protected := c.reconcileKept(j, &a)
	snapshots, pinned := c.snapshotsOf(j), c.pinned(j)
	for id, is := range protected {
		pinned[id] = pinned[id] || is
	}
	a.pinRewrites(pinned)
	expired := slices.DeleteFunc(c.expired(t, a.Listed), func(id string) bool { return pinned[id] })
	listed, shown := map[string]bool{}, 0
	for i := range a.Listed {
		listed[a.Listed[i].ID] = true
	}
	for _, s := range snapshots {
		id := s.Outcome.Good.ID
		// A VolumeSnapshot from the other side of a split may have arrived after the list was made.
		missing := !listed[id] && slices.ContainsFunc(j.known, func(k *snapshot) bool { return k.Outcome.Good.ID == id })
		// A restored cluster has a repository of its own, and the backups from before are in another.
		missing = missing && len(a.Listed) > 0 && a.Listed[0].Cluster == s.Outcome.Good.Cluster
		switch {
		case missing && !expires(s):
			c.recordGone(j, s)
		case !missing && pinned[id]:
		case missing || slices.Contains(expired, id) || shown >= shownMax:
			c.written(j, s.Key, gc.Delete(c.env, s.Key, state.Background))
		default:
			shown++
		}
	}
	// A prune also replaces the damaged packs whose data has been uploaded again.
	prune := len(expired) > 0 || j.full || t.finding(j.claimUID()).Message != ""
	if !prune && len(keeping.Keep)+len(keeping.Release) == 0 {
		c.env.Mended(about, notRemoved)
		c.end(j)
		return
	}
	c.enter(j, forgetting)
	c.order(j, Order{Kind: Forget, IDs: expired, Prune: prune, Keeping: keeping})
}

// endRetention ends a job. A backup that found the target full is begun again if others have made way, and has failed if not.
func (c *Controller) endRetention(j *job, removed bool) {
	if j.full {
		j.interrupted = j.interrupted || removed
		if c.noteAttempt(j); !j.interrupted {
			c.record(j, nil)
		}
	}
	c.end(j)
}

func expires(s *snapshot) bool {
	return s.Typed.Labels[state.BackupExpires] == "true" && len(s.Typed.Finalizers) == 0
}

// answers are the backups that were made for a VolumeSnapshot. It shows only one, but each side of a split may have made its own.
func (c *Controller) answers(s *snapshot) (ids []string) {
	if s.Outcome.Good != nil {
		ids = append(ids, s.Outcome.Good.ID)
	}
	for _, sibling := range valid.Deref(c.env.Records.Record(s.Key).Live()).Registers[state.BackupRegister].Siblings {
		var other state.BackupOutcome
		if json.Unmarshal(sibling.Value, &other) == nil && other.Good != nil {
			ids = append(ids, other.Good.ID)
		}
	}
	return ids
}

// pinned are the backups that stay in a job's repository, whatever the target's retention says.
func (c *Controller) pinned(j *job) map[string]bool {
	last := c.targets[j.target.Key].Outcome
	if j.claim != nil {
		last = state.BackupOutcomeOf(c.env.Records.Record(j.claim.Key).Live(), state.ClaimBackupRegister(j.target.Name()))
	}
	pinned := map[string]bool{}
	if last.Good != nil {
		pinned[last.Good.ID] = true
	}
	for _, s := range c.snapshots {
		if !expires(s) {
			for _, id := range c.answers(s) {
				pinned[id] = true
			}
		}
	}
	for key := range c.storage.Claims() { // a claim may be being filled from the oldest one
		cl := c.storage.Locate(key).Claim
		origin := cl.Origin()
		if ref, err := valid.ParseBackupRef(origin.Backup); err == nil {
			pinned[ref.ID] = true
		} else if s := c.snapshots[state.MakeKey(state.VolumeSnapshots, cl.Namespace, origin.Snapshot)]; s != nil && s.Outcome.Good != nil {
			pinned[s.Outcome.Good.ID] = true
		}
	}
	return pinned
}

// unheard reports whether a node may have written what is not known here.
func (c *Controller) unheard(node string) bool {
	return node != c.env.Node && c.roster.Belongs(node) && (!c.roster.Statuses.Believed(node) || c.env.Records.Pulling())
}

// expired applies a target's retention to a list of backups, with two precautions.
//
// Those of a member that is out of reach are left to it. It may be backing up the same claim on the other side
// of a split, and have VolumeSnapshots that are unknown here.
//
// Those that are dated in the future stay, and do not count. Either their clock was wrong or this one is, and
// in both cases the ones that merely look newer would push the good ones out.
func (c *Controller) expired(t *target, listed []state.Backup) (ids []string) {
	var judged []string
	var times []time.Time
	for _, b := range listed {
		switch {
		case c.unheard(b.Node):
		case b.Time.Sub(c.clock.now) > time.Minute && c.env.Ablate != step.FutureRule:
		default:
			judged, times = append(judged, b.ID), append(times, b.Time.Time)
		}
	}
	for i, expired := range t.Typed.Spec.Keep.Expired(times, t.times.In(c.clock.now).Location()) {
		if expired {
			ids = append(ids, judged[i])
		}
	}
	return ids
}
