package replica

import (
	"slices"
	"testing"

	"holon/crdt"
	"holon/crdt/state"
)

// What a peer holds dead it must name, too: its tombstone may never be sent (seed 1556
// of the histories).
func TestACheckNamesTombstones(t *testing.T) {
	r := memory{}.boot(t, 1)
	writeOne(t, r, "dead", 10)
	writeOne(t, r, "alive", 10)
	key := func(name string) state.Key { return state.MakeKey(state.ConfigMaps, "default", name) }
	dead, alive := r.store.record(key("dead")).Live(), r.store.record(key("alive")).Live()
	_, err := r.Write(1, key("dead"), func(rec *crdt.Record, w crdt.Write) (*crdt.Record, error) { return rec.Delete(dead.UID, w) })
	if err != nil {
		t.Fatal(err)
	}
	item := func(name string, o *crdt.Object) checkItem {
		return checkItem{Key: key(name), UID: o.UID, By: o.Birth.Dot.Replica, At: o.Birth.Dot.Counter}
	}
	unborn := checkItem{Key: key("unborn"), UID: crdt.UID{7}, By: crdt.ReplicaID{9}, At: 1}
	items := []checkItem{item("alive", alive), item("dead", dead), unborn}
	for out := range r.Receive(3, "p2", encodeMessage(kindCheck, checkBody{ID: 1, Round: 1, Items: items})) {
		if len(out.Send) != 1 || out.Send[0].Frame[0] != kindGone {
			t.Fatalf("the answer is %+v", out)
		}
		var gone goneBody
		if err := decodeMessage(out.Send[0].Frame, &gone); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(gone.Gone, []int{1}) {
			t.Errorf("gone are %v, want the second", gone.Gone)
		}
	}
}

// A node that claimed a purged deletion without the floor would pass it on, and nobody would ask about the deleted object any more.
func TestAPullThatAPurgeOvertakesBeginsAgain(t *testing.T) {
	r := memory{}.boot(t, 1)
	r.peers = company{"p2"}
	peer := crdt.ReplicaID{2}
	upTo := func(last uint64) []byte {
		var context crdt.Context
		for counter := range last {
			context.AddVector(crdt.Vector{peer: counter + 1})
		}
		return context.Encode()
	}
	answer := func(chunk chunkBody) {
		t.Helper()
		if r.sync.pulls["p2"] == nil {
			t.Fatal("it does not pull")
		}
		chunk.ID = r.sync.pulls["p2"].id
		hear(t, r, 2, "p2", kindChunk, chunk)
	}
	deletion, floor := crdt.Dot{Replica: peer, Counter: 2}, crdt.Floor{peer: 3}
	r.CatchUp(2, 2)
	answer(chunkBody{Context: upTo(2), By: peer, At: 1})
	answer(chunkBody{Done: true, Floor: floor.Encode()}) // the peer has written again, and purged
	if r.store.context.Has(deletion) && !r.purgeable(deletion) {
		t.Fatal("it claims a deletion that is neither in a record nor under its floor")
	}
	answer(chunkBody{Context: upTo(3), Done: true, Floor: floor.Encode()})
	if !r.store.context.Has(deletion) || !r.purgeable(deletion) {
		t.Error("the second pull has not caught up")
	}
}
