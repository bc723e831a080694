package keys

import (
	"crypto/ed25519"
	"fmt"
	"testing"

	"holon/crdt"
	"holon/crdt/seal"
	"holon/crdt/state"
	"holon/node/core"
	"holon/node/internal/shell/datadir"
	"holon/p2p"
	"holon/testnet/golden"
)

func TestGoldenFormats(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "datakey.v1",
		Make: func(t *testing.T) []byte {
			id := datadir.Identity{Key: nodeKey(1)}
			key := seal.Key{7}
			registers, err := wrapFor(key, []p2p.PeerID{id.Peer()})
			if err != nil {
				t.Fatal(err)
			}
			w := crdt.Write{Dot: crdt.Dot{Replica: crdt.ReplicaID{1}, Counter: 1}, Stamp: crdt.Stamp{Time: 5, Replica: crdt.ReplicaID{1}}}
			rec, err := (*crdt.Record)(nil).Set(dataKeyUID(key.ID()), w, registers)
			if err != nil {
				t.Fatal(err)
			}
			return rec.Encode()
		},
		Read: func(b []byte) (string, error) {
			rec, err := crdt.Decode(b)
			if err != nil {
				return "", err
			}
			id := datadir.Identity{Key: nodeKey(1)}
			k, err := newKeyring(nil)
			if err != nil {
				return "", err
			}
			taken, err := k.follow(core.Change{Key: dataKeyName(seal.Key{7}.ID()), Record: rec}, id.Key, id.Peer())
			newest, _ := k.newest()
			return fmt.Sprintf("%s, born at %d, taken %t", newest, k.known[newest.ID()].born.Time, taken), err
		},
	})
}

// FuzzDataKeyRecord: any register under any name does no harm, and no key comes
// out of it but one that was wrapped for us.
func FuzzDataKeyRecord(f *testing.F) {
	f.Add("00112233445566aa", "/wrapped/p", []byte(`"AQ=="`))
	f.Fuzz(func(t *testing.T, name, path string, value []byte) {
		w := crdt.Write{Dot: crdt.Dot{Replica: crdt.ReplicaID{1}, Counter: 1}, Stamp: crdt.Stamp{Time: 5, Replica: crdt.ReplicaID{1}}}
		rec, err := (*crdt.Record)(nil).Set(crdt.UID{1}, w, map[string][]byte{path: value})
		if err != nil {
			return
		}
		k, err := newKeyring(nil)
		if err != nil {
			t.Fatal(err)
		}
		if taken, _ := k.follow(core.Change{Key: state.MakeKey(state.DataKeys, "", name), Record: rec}, nodeKey(1), "p"); taken {
			t.Fatal("a key came out of nothing")
		}
		k.duty([]p2p.PeerID{"p"})
	})
}

func nodeKey(n byte) ed25519.PrivateKey {
	seed := make([]byte, 32)
	seed[0] = n
	return ed25519.NewKeyFromSeed(seed)
}
