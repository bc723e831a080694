package keys

import (
	"bytes"
	"context"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"

	"holon/crdt"
	"holon/crdt/seal"
	"holon/node/core"
	"holon/node/internal/shell/datadir"
	"holon/p2p"
)

func TestKeyDuty(t *testing.T) {
	k, err := newKeyring([][]byte{bytes.Repeat([]byte{1}, seal.KeySize)})
	if err != nil {
		t.Fatal(err)
	}
	members := []p2p.PeerID{"a", "b"}
	first := k.order[0]
	if d := k.duty(members); d.rotate != "" || !slices.Equal(d.wrap[first], members) {
		t.Errorf("a key that no record knows: %+v", d)
	}
	k.known[first] = knownKey{wrapped: map[string][]byte{"a": nil, "b": nil, "c": nil}}
	if d := k.duty(members); !d.none() {
		t.Errorf("all is done: %+v", d)
	}
	k.left["c"] = true
	if d := k.duty(members); !strings.Contains(d.rotate, "has left") {
		t.Errorf("one that has left knows the key: %+v", d)
	}
	second := seal.Key{2}
	later := knownKey{wrapped: map[string][]byte{"a": nil}}
	later.born.Time = 5
	k.known[second.ID()] = later
	if d := k.duty(members); !d.none() {
		t.Errorf("a newer key without it, not at hand: %+v", d)
	}
	k.hold(second)
	if d := k.duty(members); d.rotate != "" || !slices.Equal(d.wrap[second.ID()], members[1:]) {
		t.Errorf("at hand, and one member lacks it: %+v", d)
	}
	none, err := newKeyring(nil)
	if err != nil || none.duty(members).rotate == "" {
		t.Errorf("no key at all: %+v, %v", none.duty(members), err)
	}
	if _, err := newKeyring([][]byte{{1, 2}}); err == nil {
		t.Error("a key of two bytes is taken")
	}
}

// TestAKeyReachesAMemberInItsRecord: the member that rotates writes a record, and that is all the other needs.
func TestAKeyReachesAMemberInItsRecord(t *testing.T) {
	ids := []datadir.Identity{{Name: "n1", Key: nodeKey(1)}, {Name: "n2", Key: nodeKey(2)}, {Name: "stranger", Key: nodeKey(3)}}
	view := &core.View{Members: []core.MemberView{{Name: "n1", Peer: ids[0].Peer(), State: "alive"}, {Name: "n2", Peer: ids[1].Peer(), State: "alive"}}}
	var keepers []*Keeper
	replicate := func(_ context.Context, op core.Op) (core.Ack, error) {
		write := op.(core.Mutate)
		w := crdt.Write{Dot: crdt.Dot{Replica: crdt.ReplicaID{1}, Counter: 1}, Stamp: crdt.Stamp{Time: 5, Replica: crdt.ReplicaID{1}}}
		rec, err := (*crdt.Record)(nil).Set(write.NewUID, w, write.New)
		for _, k := range keepers {
			k.Follow(core.Change{Key: write.Key, Record: rec})
		}
		return core.Ack{}, err
	}
	saved := map[string][][]byte{}
	for _, id := range ids {
		k, err := New(Config{
			Identity: id, Log: slog.New(slog.DiscardHandler), View: func() *core.View { return view }, Ask: replicate,
			Save: func(keys [][]byte) error { saved[id.Name] = keys; return nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		keepers = append(keepers, k)
	}
	if _, err := keepers[0].RotateDataKey(t.Context()); err != nil {
		t.Fatal(err)
	}
	if len(saved) != 2 || len(saved["n2"]) != 1 || !reflect.DeepEqual(saved["n1"], saved["n2"]) {
		t.Errorf("saved keys: %x; want the same one for both members, and none for the stranger", saved)
	}
}
