package core

import (
	"bytes"
	"testing"

	"holon/crdt"
	"holon/crdt/state"
)

func newSpreader(t interface{ Fatal(...any) }) *Core {
	nothing := func(string, func(string, []byte) error) error { return nil }
	c, err := New(Config{Node: "n1", Peer: "p1", Cluster: "c", Replica: crdt.ReplicaID{1}, Epoch: 1}, 1, nothing)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func writeOne(t interface{ Fatal(...any) }, c *Core, name string, size int) {
	key := state.MakeKey(state.ConfigMaps, "default", name)
	err := c.env.Edits.Write(key, func(rec *crdt.Record, w crdt.Write) (*crdt.Record, error) {
		uid := crdt.UID{9}
		if live := rec.Live(); live != nil {
			uid = live.UID
		}
		return rec.Set(uid, w, map[string][]byte{"/data/k": state.EncodeRegister(string(bytes.Repeat([]byte{'x'}, size)))})
	})
	if err != nil {
		t.Fatal(err)
	}
}

// What was written goes to the peers that the mesh has reported as connected.
func TestWritesGoToConnectedPeers(t *testing.T) {
	c := newSpreader(t)
	c.Step(2, PeerUp{Peer: "p2"})
	writeOne(t, c, "a", 10)
	if sent := c.Spread(); len(sent) != 1 || sent[0].To != "p2" || len(RecordsIn(sent[0].Frame)) != 1 {
		t.Errorf("after PeerUp it sends %+v", sent)
	}
	c.Step(3, PeerDown{Peer: "p2"})
	writeOne(t, c, "b", 10)
	if sent := c.Spread(); len(sent) > 0 {
		t.Errorf("after PeerDown it sends %+v", sent)
	}
}
