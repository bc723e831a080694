package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"holon/p2p"
	"holon/p2p/cert"
	"holon/testnet/golden"
)

// keysFor makes keys of the same cluster that certify a node under a name.
func keysFor(t *testing.T, id *Identity, name string) NextKeys {
	private, err := NewKey()
	public, _ := cert.PublicKeyOf(id.Peer())
	chain, unissued := cert.Issue(private, nil, cert.Request{Cluster: id.Cluster, Name: name, PublicKey: public})
	if err := errors.Join(err, unissued); err != nil {
		t.Fatal(err)
	}
	encoded, _ := chain.Encode()
	return NextKeys{ClusterKey: chain[0].Issuer, Chain: encoded, CACert: []byte("cert"), CAKey: []byte("key"), DataKeys: [][]byte{make([]byte, 32)}}
}

func founder(t *testing.T) (id Identity, dir string) {
	key, _ := NewKey()
	id, err := Found("n1", key, true)
	dir = t.TempDir()
	if err := errors.Join(err, id.Save(dir), os.Mkdir(filepath.Join(dir, StateDir), 0o700), Remember(dir, []p2p.Member{{ID: "away"}})); err != nil {
		t.Fatal(err)
	}
	return id, dir
}

func TestNextKeysAreAdoptedWhole(t *testing.T) {
	for _, rejoined := range []bool{false, true} {
		first, dir := founder(t)
		keys := keysFor(t, &first, "n1")
		keys.Rejoined = rejoined
		for range 2 { // the second time as after a crash before the file was removed
			if err := errors.Join(keys.Save(dir, &first), AdoptKeys(dir)); err != nil {
				t.Fatal(err)
			}
		}
		id, err := LoadIdentity(dir)
		known, _ := Known(dir, &id)
		_, noState := os.Stat(filepath.Join(dir, StateDir))
		switch {
		case err != nil || HasNextKeys(dir) || !id.ClusterKey.Equal(keys.ClusterKey) || id.ClusterPrivate != nil || len(id.FormerKeys) != 1 || len(known) > 0:
			t.Errorf("rejoined %v: %+v, knows %v, %v", rejoined, id, known, err)
		case rejoined != (noState != nil) || rejoined != (string(id.DataKeys[0]) == string(keys.DataKeys[0])):
			t.Errorf("rejoined %v: the database: %v; the data keys: %x", rejoined, noState, id.DataKeys)
		}
		stranger, _ := founder(t)
		stranger.Cluster = id.Cluster
		for name, bad := range map[string]NextKeys{
			"the former keys": {ClusterKey: first.ClusterKey, Chain: first.Chain}, "another name": keysFor(t, &id, "n2"), "another peer": keysFor(t, &stranger, "n1"),
		} {
			if bad.Save(dir, &id) == nil || HasNextKeys(dir) {
				t.Errorf("it takes %s", name)
			}
		}
	}
}

func TestGoldenNextKeys(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "nextkeys.v1", Text: true,
		Make: func(*testing.T) []byte {
			text, _ := json.Marshal(NextKeys{
				Version: nextKeysVersion, ClusterKey: []byte("public"), ClusterPrivate: []byte("private"), Chain: []byte("chain"), CACert: []byte("cert"),
				CAKey: []byte("key"), Known: []p2p.Member{{ID: "peer"}}, Rejoined: true, DataKeys: [][]byte{[]byte("data")},
			})
			return text
		},
		Read: func(b []byte) (string, error) {
			k, err := decodeNextKeys(b)
			return fmt.Sprintln(string(k.ClusterKey), string(k.ClusterPrivate), string(k.Chain), string(k.CACert), string(k.CAKey), k.Known, k.Rejoined, k.DataKeys), err
		},
	})
}

// FuzzNextKeys: no file gives a node keys that do not certify it.
func FuzzNextKeys(f *testing.F) {
	f.Add([]byte(`{"version":1,"clusterKey":"AA==","chain":"gA=="}`))
	key, _ := NewKey()
	f.Fuzz(func(t *testing.T, b []byte) {
		if k, err := decodeNextKeys(b); err == nil {
			if _, err := (Identity{Name: "n1", Key: key}).with(k); err == nil {
				t.Fatalf("it takes %+v", k)
			}
		}
	})
}
