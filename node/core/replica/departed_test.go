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

// Without that memory nothing proves the deletion, and the object's volume and dependents stay for ever.
func TestATombstoneThatAPeerPurgedFirstIsRemembered(t *testing.T) {
	disk := memory{}
	r := disk.boot(t, 1)
	key := state.MakeKey(state.ConfigMaps, "default", "c")
	writeOne(t, r, "c", 1)
	id := r.Record(key).Live().UID
	if _, err := r.Write(1, key, func(rec *crdt.Record, w crdt.Write) (*crdt.Record, error) { return rec.Delete(id, w) }); err != nil {
		t.Fatal(err)
	}
	peer := crdt.ReplicaID{9}
	at := crdt.Write{Dot: crdt.Dot{Replica: peer, Counter: 1}, Stamp: crdt.Stamp{Time: 9, Replica: peer}}
	theirs, err := r.Record(key).Without([]crdt.UID{id}).Set(crdt.UID{7}, at, map[string][]byte{"/data/a": []byte(`"b"`)})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.join(packedRecord{Key: key, Record: theirs.Encode()}); err != nil || r.Record(key).Buried(id) {
		t.Fatalf("the peer's record did not take the tombstone away: %v", err)
	}
	disk.keep(r.end())
	if now, booted := r.Purged(id), disk.boot(t, 2).Purged(id); !now || !booted {
		t.Errorf("the deletion is remembered: %v, and after a boot: %v", now, booted)
	}
}
