package catalog

import (
	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// Workload finds a workload; nil if there is none.
func (c *Catalog) Workload(uid crdt.UID) *state.Workload { return c.workloads[uid] }

// Workloads are all workloads.
func (c *Catalog) Workloads() map[crdt.UID]*state.Workload { return c.workloads }

// UID is the UID under which the workload or CronJob of a key is planned; zero if there is none.
func (c *Catalog) UID(key state.Key) crdt.UID { return c.byKey[key] }

func (c *Catalog) readWorkload(key state.Key, rec *crdt.Record) error {
	w, err := state.DecodeWorkload(key, rec)
	if err != nil {
		return err
	}
	c.jobs.follow(c.byKey[key], w, c.env.Now)
	if w == nil {
		c.rebind(key, rec, crdt.UID{})
		return nil
	}
	c.rebind(key, rec, w.ObjectUID)
	delete(c.retired, w.UID)
	c.workloads[w.UID], c.byKey[key] = w, w.UID
	c.env.Journal.NoteWorkload(step.WorkloadChanged, w.UID) // it may be that of another object
	if w.Bare() || key.Resource() == state.ReplicaSets {
		step.SetIn(c.loose, w.Namespace, w.UID, true)
	}
	c.ownJob(w, rec.Live().Birth.Stamp)
	return nil
}

// rebind retires everything that a key has stood for, and notes which of its objects have lost the
// name to the winner; zero: there is no winner.
func (c *Catalog) rebind(key state.Key, rec *crdt.Record, winner crdt.UID) {
	c.retire(key)
	if rec != nil {
		for uid, o := range rec.Objects {
			c.retired[uid] = true
			c.env.Journal.NoteWorkload(step.WorkloadChanged, uid)
			if o.Dead == nil && winner != (crdt.UID{}) && uid != winner {
				c.losers[uid] = key
			}
		}
	}
	delete(c.byKey, key)
}

// retire forgets what a key stood for: its UID may be that of an object before it,
// and an object may go without a tombstone, deleted elsewhere and purged there.
func (c *Catalog) retire(key state.Key) {
	gone := func(uid crdt.UID) {
		c.retired[uid] = true
		c.env.Journal.NoteWorkload(step.WorkloadChanged, uid)
		c.disownJob(uid)
		if w := c.workloads[uid]; w != nil {
			step.DeleteIn(c.loose, w.Namespace, uid)
		}
		delete(c.workloads, uid)
		delete(c.crons, uid)
		delete(c.losers, uid)
	}
	if uid, ok := c.byKey[key]; ok {
		gone(uid)
	}
	for uid, at := range c.losers {
		if at == key {
			gone(uid)
		}
	}
}

// owns reports whether slots or revisions of a workload are here, or Jobs of a CronJob.
func (c *Catalog) owns(uid crdt.UID) bool {
	return len(c.slots[uid])+len(c.revisions[uid])+len(c.owned[uid]) > 0
}

// bears reports whether an object is here by which others go.
func (c *Catalog) bears(uid crdt.UID) bool { return c.workloads[uid] != nil || c.crons[uid] != nil }

// Stray reports whether slots, revisions or Jobs are here whose owner is not, and is not known to be gone.
func (c *Catalog) Stray(uid crdt.UID) bool { return !c.bears(uid) && !c.retired[uid] && c.owns(uid) }

// Retired reports whether a workload is known to be deleted, or to have lost its name.
func (c *Catalog) Retired(uid crdt.UID) bool { return c.retired[uid] }

// Loser finds the key of a workload that has lost its name and is not deleted yet.
func (c *Catalog) Loser(uid crdt.UID) (key state.Key, lost bool) {
	key, lost = c.losers[uid]
	return key, lost
}

// Gone reports whether a workload is retired and still owns slots, revisions or Jobs,
// or lost its name and was not deleted.
func (c *Catalog) Gone(uid crdt.UID) bool {
	if c.owns(uid) {
		c.orphaned(uid)
		return c.retired[uid]
	}
	_, lost := c.losers[uid]
	return lost
}

// orphaned retires a workload of which slots, revisions or Jobs are left, but not even
// a tombstone: one that the context says this node has had. By I2 it was deleted
// and purged since. What is left was written by a node that did not know.
func (c *Catalog) orphaned(uid crdt.UID) {
	if c.retired[uid] || c.bears(uid) || c.env.Ablate == step.OrphanRule {
		return
	}
	gone := func(owner state.Key, birth crdt.Dot) bool {
		return owner != "" && c.env.Records.Vanished(owner, uid, birth)
	}
	for _, s := range c.slots[uid] {
		c.retired[uid] = c.retired[uid] || gone(s.Owner, s.OwnerBirth)
	}
	for _, r := range c.revisions[uid] {
		c.retired[uid] = c.retired[uid] || gone(r.owner, r.birth)
	}
	for _, j := range c.owned[uid] {
		c.retired[uid] = c.retired[uid] || gone(j.owner, j.birth)
	}
	if c.retired[uid] {
		c.orphans++
	}
}

// Orphans counts the workloads of which only slots or revisions were left, since boot.
func (c *Catalog) Orphans() int { return c.orphans }

// AddUIDs adds the UID of everything that a plan can be about to a set.
func (c *Catalog) AddUIDs(set map[crdt.UID]bool) {
	addKeys(set, c.workloads)
	addKeys(set, c.crons)
	addKeys(set, c.slots)
	addKeys(set, c.revisions)
	addKeys(set, c.owned)
	addKeys(set, c.losers)
}

func addKeys[V any](set map[crdt.UID]bool, m map[crdt.UID]V) {
	for uid := range m {
		set[uid] = true
	}
}
