package replica

import (
	"encoding/binary"
	"testing"

	"holon/crdt"
	"holon/crdt/state"
)

// What was purged is remembered over a boot, within its bound.
func TestThePurgedAreRemembered(t *testing.T) {
	uid := func(i int) (u crdt.UID) {
		binary.BigEndian.PutUint32(u[:], uint32(i))
		return u
	}
	disk, d := map[string][]byte{}, newDeparted()
	for i := range departedMax + 10 {
		id := uid(i)
		disk[diskDeparted+string(binary.BigEndian.AppendUint32(nil, uint32(d.add(id))))] = id[:]
	}
	again := newDeparted()
	if err := again.load(memory(disk).load); err != nil {
		t.Fatal(err)
	}
	for name, d := range map[string]*departed{"before": &d, "after a boot": &again} {
		if len(d.known) != departedMax || len(d.ring) != departedMax {
			t.Errorf("%s: %d of %d are known", name, len(d.known), len(d.ring))
		}
		if d.known[uid(9)] || !d.known[uid(10)] || !d.known[uid(departedMax+9)] {
			t.Errorf("%s: the oldest are not those that are forgotten", name)
		}
	}
}

// An object that was deleted and purged here, and comes back under a birth that no
// context knows, is deleted again. That is a sign of a rollback, except for a Lease:
// each node that mirrors one may give it a birth.
func TestWhatComesBackIsDeletedAgain(t *testing.T) {
	for resource, warnings := range map[string]int{state.ConfigMaps: 1, state.Leases: 0} {
		r := memory{}.boot(t, 1)
		key, id := state.MakeKey(resource, "default", "c"), crdt.UID{7}
		r.departed.add(id)
		if err := r.join(bornAt(t, key, id, crdt.Dot{Replica: crdt.ReplicaID{9}, Counter: 1})); err != nil {
			t.Fatal(err)
		}
		if o := r.store.record(key).Objects[id]; o == nil || o.Dead == nil {
			t.Errorf("%s lives again: %+v", key, o)
		}
		if facts := r.end().Facts; len(facts) != warnings || r.count.SentBack != warnings {
			t.Errorf("%s: %d are counted and it says %+v, want %d warnings", key, r.count.SentBack, facts, warnings)
		}
	}
}
