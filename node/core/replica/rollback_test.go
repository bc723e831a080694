package replica

import (
	"slices"
	"testing"

	"holon/crdt"
	"holon/crdt/state"
	"holon/p2p"
)

// These tests are about a database that was rolled back without anybody being told, and so issues some dots again.

var (
	memberKey = state.MakeKey(state.Members, "", "newcomer")
	memberUID = state.MemberUID("newcomer")
)

// bornAt is a record with one object that a dot has made.
func bornAt(t *testing.T, key state.Key, uid crdt.UID, dot crdt.Dot) packedRecord {
	at := crdt.Write{Dot: dot, Stamp: crdt.Stamp{Time: 1, Replica: dot.Replica}}
	rec, err := (*crdt.Record)(nil).Set(uid, at, map[string][]byte{"/data/a": []byte(`"b"`)})
	if err != nil {
		t.Fatal(err)
	}
	return packedRecord{Key: key, Record: rec.Encode()}
}

// hear gives a replica a frame, and returns the frames that it answers with.
func hear(t *testing.T, r *Replica, now Instant, from p2p.PeerID, kind byte, body any) (answers [][]byte) {
	t.Helper()
	for out := range r.Receive(now, from, encodeMessage(kind, body)) {
		if len(out.Refused) > 0 {
			t.Fatal(out.Refused)
		}
		for _, e := range out.Send {
			answers = append(answers, e.Frame)
		}
	}
	return answers
}

// An object whose birth is known, and which is not here, counts as deleted and purged. But a member is never deleted.
func TestAMemberIsTakenAlthoughItsDotIsKnown(t *testing.T) {
	r, twice := memory{}.boot(t, 1), crdt.Dot{Replica: crdt.ReplicaID{9}, Counter: 1}
	hear(t, r, 1, "p2", kindPut, putBody{Records: []packedRecord{bornAt(t, keyOf(0), crdt.UID{7}, twice)}})
	hear(t, r, 2, "p2", kindPut, putBody{Records: []packedRecord{bornAt(t, keyOf(1), crdt.UID{8}, twice), bornAt(t, memberKey, memberUID, twice)}})
	if r.Record(keyOf(1)).Live() != nil {
		t.Error("an ordinary object is taken")
	}
	if r.Record(memberKey).Live() == nil {
		t.Error("the member is taken for purged")
	}
}

// A peer that knows the member's dot as another write would answer that it is gone.
func TestAStaleNodeDoesNotAskAboutMembers(t *testing.T) {
	r, by := memory{}.boot(t, 1), crdt.ReplicaID{9}
	hear(t, r, 1, "p2", kindPut, putBody{Records: []packedRecord{
		bornAt(t, memberKey, memberUID, crdt.Dot{Replica: by, Counter: 1}), bornAt(t, keyOf(0), crdt.UID{7}, crdt.Dot{Replica: by, Counter: 2}),
	}})
	if asked := r.unchecked(&check{floor: crdt.Floor{by: 3}}); len(asked) != 1 || asked[0].Key != keyOf(0) {
		t.Errorf("it asks about %+v, want only the ConfigMap", asked)
	}
}

// admitted are peers that were all let in by one write.
type admitted struct {
	company
	by crdt.Dot
}

func (a admitted) Admitted(p2p.PeerID) crdt.Dot { return a.by }

// A newcomer knows only what this node has told it, so it agrees with a database that was rolled back.
func TestANewcomerDoesNotVouchForTheNodeThatLetItIn(t *testing.T) {
	r := memory{}.boot(t, 1)
	old := r.ID()
	_, err := r.Write(1, memberKey, func(rec *crdt.Record, at crdt.Write) (*crdt.Record, error) {
		r.peers = admitted{company{"newcomer"}, at.Dot}
		return rec.Set(memberUID, at, map[string][]byte{state.MemberName: []byte(`"n2"`)})
	})
	if err != nil {
		t.Fatal(err)
	}
	hear(t, r, 2, "newcomer", kindDigest, r.digestFor(true))

	var forgotten crdt.Context
	forgotten.AddThrough(old, 5)
	hear(t, r, 3, "p3", kindPull, pullBody{ID: 1, Context: forgotten.Encode()})
	if r.ID() == old {
		t.Fatal("the rollback is not noticed")
	}
	if birth := r.Record(memberKey).Live().Birth.Dot; birth.Replica != r.ID() {
		t.Errorf("the member keeps the dot %v, which peers know as another write", birth)
	}
}

// Stores are not compared while a peer has a floor that is not covered here. After a rollback nobody may ever cover it.
func TestAFloorThatWasTakenBackHoldsUpNoComparison(t *testing.T) {
	r := memory{}.boot(t, 1)
	r.peers = company{"p2"}
	writeOne(t, r, "c", 10)
	differing := r.digestFor(true)
	differing.Root.Low++

	hear(t, r, 1, "p2", kindFloor, floorBody{Floor: crdt.Floor{{9}: 5}.Encode()})
	if r.level() {
		t.Fatal("the peer's floor is not noted")
	}
	hear(t, r, 2, "p2", kindDigest, differing)
	answers := hear(t, r, 2+differPatience, "p2", kindDigest, differing)
	if !slices.ContainsFunc(answers, func(frame []byte) bool { return frame[0] == kindTree }) {
		t.Error("stores with one context and one floor differ, and are not compared")
	}
}
