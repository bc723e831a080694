package replica

import (
	"encoding/binary"
	"maps"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
)

// departed remembers the objects that were deleted and purged last. A node whose
// database was rolled back in secret gives what it has written since it last agreed with
// anybody a new name (fork.go), although peers may have had that, deleted and purged
// it: under the new name no context tells that it is gone (seed 4830 of the
// histories). Its UID does, so it is deleted again.
type departed struct {
	known map[crdt.UID]bool
	ring  []crdt.UID
	next  int // in the ring, and on disk
}

// departedMax bounds what is remembered: 1 MB of memory.
const departedMax = 16 << 10

const diskDeparted = "d/" // + place in the ring, 4 bytes: a UID

func newDeparted() departed { return departed{known: map[crdt.UID]bool{}} }

// load takes what is on disk; what does not name an object is passed over. A full ring
// goes on at its beginning after a boot, whichever is the oldest.
func (d *departed) load(load Load) error {
	return load(diskDeparted, func(key string, value []byte) error {
		var uid crdt.UID
		if len(value) == len(uid) && len(d.ring) < departedMax {
			copy(uid[:], value)
			d.ring = append(d.ring, uid)
			d.known[uid] = true
		}
		return nil
	})
}

// depart remembers the objects that a purge takes out of a record.
func (r *Replica) depart(before, after *crdt.Record) {
	if before == after || before.Graves() == 0 {
		return
	}
	for _, uid := range slices.SortedFunc(maps.Keys(before.Objects), crdt.UID.Compare) {
		if before.Objects[uid].Dead != nil && after.Objects[uid] == nil && !r.departed.known[uid] {
			at := r.departed.add(uid)
			r.persist(diskDeparted+string(binary.BigEndian.AppendUint32(nil, uint32(at))), uid[:])
		}
	}
}

// add takes the place of the oldest once there are departedMax.
func (d *departed) add(uid crdt.UID) (at int) {
	if len(d.ring) < departedMax {
		d.ring = append(d.ring, uid)
		d.known[uid] = true
		return len(d.ring) - 1
	}
	at = d.next % departedMax
	d.next = at + 1
	delete(d.known, d.ring[at])
	d.ring[at] = uid
	d.known[uid] = true
	return at
}

// sendBack deletes again what has come back although it was deleted.
func (r *Replica) sendBack(key state.Key, rec *crdt.Record) {
	for _, uid := range slices.SortedFunc(maps.Keys(rec.Objects), crdt.UID.Compare) {
		if rec.Objects[uid].Dead != nil || !r.departed.known[uid] {
			continue
		}
		// Each node that mirrors a lock of the voters may give it a birth, and a late one is no sign of a rollback.
		if key.Resource() != state.Leases && !state.Agreed(rec.Objects[uid]) {
			r.count.SentBack++
			r.fact(true, key, "DeletedAgain",
				"object %s had been deleted and came back with a database that was rolled back; it was deleted again", uid)
		}
		err := r.write(key, func(rec *crdt.Record, at crdt.Write) (*crdt.Record, error) { return rec.Delete(uid, at) })
		if err != nil {
			r.fact(true, key, "NotDeleted", "cannot delete object %s again: %v", uid, err)
		}
	}
}
