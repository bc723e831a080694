package testnet

import (
	"holon/crdt"
	"holon/crdt/state"
)

// deletions remembers what has become of claims and Snapshots. Their data may go only with them.
type deletions struct {
	part
	forgotten map[crdt.UID]bool      // a user has deleted them
	nameLost  map[crdt.UID]bool      // a merge has
	keys      map[crdt.UID]state.Key // of all that ever were
}

func newDeletions(p part) *deletions {
	return &deletions{part: p, forgotten: map[crdt.UID]bool{}, nameLost: map[crdt.UID]bool{}, keys: map[crdt.UID]state.Key{}}
}

// deleted reports whether a user has deleted a claim or a Snapshot, or what it had lost its
// name to.
func (dl *deletions) deleted(uid crdt.UID) bool {
	deleted := dl.forgotten[uid]
	for other := range dl.forgotten {
		deleted = deleted || dl.nameLost[uid] && dl.keys[other] == dl.keys[uid]
	}
	return deleted
}

// note remembers which objects ever bore the name of a claim or a Snapshot, and who lost
// it in a merge.
func (dl *deletions) note(key state.Key, rec *crdt.Record) {
	if key.Resource() == state.Claims {
		dl.w.restores.note(key, rec)
	}
	for uid, o := range crdt.Join(rec, nil).Objects {
		dl.keys[uid] = key
		if o.Dead != nil && !dl.forgotten[uid] {
			dl.nameLost[uid] = true
		}
	}
}

// forget remembers what a user deletes with a claim or a Snapshot.
func (dl *deletions) forget(rec *crdt.Record) {
	for uid, o := range rec.Objects {
		if o.Dead == nil {
			dl.forgotten[uid] = true
			dl.w.trash.noteDeleted(uid)
		}
	}
}

// proven reports whether every node was there for each delete, or has its tombstone. Who was
// away until a delete was purged elsewhere puts the object aside, and keeps its copy.
func (dl *deletions) proven() bool {
	c := &dl.w.Counts
	return c.disksLost()+c.MemberEvictions+c.Core.Superseded+c.Core.Dropped == 0
}
