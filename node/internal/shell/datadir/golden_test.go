package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holon/crdt"
	"holon/crdt/seal"
	"holon/p2p"
	"holon/p2p/cert"
	"holon/testnet/golden"
)

func goldenIdentity(t *testing.T) []byte {
	c := newIdentity(t, 1)
	c.CACert, c.CAKey, c.DataKeys = []byte("cert"), []byte("key"), [][]byte{bytes.Repeat([]byte{7}, seal.KeySize)}
	c.Known = []p2p.Member{{ID: c.Peer(), Addrs: []string{"/ip4/192.0.2.1/tcp/1"}}}
	c.later = map[string]json.RawMessage{"later": json.RawMessage(`{"a":1}`)}
	text, err := c.encode()
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func newIdentity(t *testing.T, n byte) Identity {
	c := clusterKey()
	id := Identity{Name: fmt.Sprintf("n%d", n), Key: nodeKey(n), Cluster: testCluster, ClusterKey: c.Public().(publicKey)}
	chain, err := cert.Issue(c, nil, cert.Request{Cluster: testCluster, Name: id.Name, PublicKey: id.Key.Public().(publicKey), Introducer: true})
	if err != nil {
		t.Fatal(err)
	}
	if id.Chain, err = chain.Encode(); err != nil {
		t.Fatal(err)
	}
	return id
}

func TestGoldenFormats(t *testing.T) {
	for _, f := range []golden.Format{
		{
			Name: "identity.v1", Text: true, Make: goldenIdentity,
			Read: func(b []byte) (string, error) {
				id, err := DecodeIdentity(b)
				return fmt.Sprintf("%s, peer %s, of cluster %s\nCA %q %q, data keys %x\nknows %v\n", id.Name, id.Peer(), id.Cluster, id.CACert, id.CAKey, id.DataKeys, id.Known),
					errors.Join(err, id.check("the file"))
			},
			Again: func(b []byte) ([]byte, error) {
				id, err := DecodeIdentity(b)
				again, err2 := id.encode()
				return again, errors.Join(err, err2)
			},
		},
		{
			Name: "mark.v1", Text: true,
			Make: func(*testing.T) []byte {
				m := mark{DB: testCluster, Replica: crdt.ReplicaID{1}, Epoch: 7, Committed: 4096, Reserved: 8192, Machine: Machine{"machine-id": "m"}, fileID: fileID{Inode: 12, Origin: "0badcafe"}, seq: 99}
				return m.encode()
			},
			Read: func(b []byte) (string, error) {
				m, err := decodeMark(b)
				return fmt.Sprintf("database %s of replica %s, boot %d\ncounter %d to %d, batch %d\non %v, inode %d\n", m.DB, m.Replica, m.Epoch, m.Committed, m.Reserved, m.seq, m.Machine, m.Inode), err
			},
		},
		{
			Name: "known.v1", Text: true,
			Make: func(t *testing.T) []byte {
				text, err := json.Marshal(known{Version: knownFormat, Members: []p2p.Member{{ID: "p", Addrs: []string{"/ip4/192.0.2.1/tcp/1"}}}})
				if err != nil {
					t.Fatal(err)
				}
				return text
			},
			Read: func(b []byte) (string, error) {
				members, err := decodeKnown(b)
				return fmt.Sprintf("members %v\n", members), err
			},
		},
		{
			Name: "choice.v1", Text: true,
			Make: func(t *testing.T) []byte {
				text, err := json.Marshal(RuntimeChoice{Version: choiceVersion, Runtime: "podman", Next: "process"})
				if err != nil {
					t.Fatal(err)
				}
				return text
			},
			Read: func(b []byte) (string, error) {
				c, err := decodeChoice(b)
				return fmt.Sprintf("pods run by %s, volumes on their way to %s\n", c.Runtime, c.Next), err
			},
		},
	} {
		golden.Check(t, f)
	}
}

// An identity of holon 0.1 has no version and no data keys; one of a later
// version is refused in words.
func TestVersionsOfTheIdentity(t *testing.T) {
	dir := t.TempDir()
	id := newIdentity(t, 1)
	fields, err := id.fields()
	if err != nil {
		t.Fatal(err)
	}
	for version, want := range map[string]string{"": "", "1": "", "2": "version 2"} {
		delete(fields, "version")
		if version != "" {
			fields["version"] = json.RawMessage(version)
		}
		text, err := json.Marshal(fields)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, IdentityFile), text, 0o600); err != nil {
			t.Fatal(err)
		}
		_, err = LoadIdentity(dir)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("version %q: %v", version, err)
		}
	}
}

func FuzzIdentity(f *testing.F) {
	f.Add([]byte(`{"version":1,"name":"n","dataKeys":["AA=="],"later":[1]}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		id, err := DecodeIdentity(b)
		if err != nil {
			return
		}
		_ = id.check("the file")
		again, err := id.encode()
		if err != nil {
			t.Fatal(err)
		}
		other, err := DecodeIdentity(again)
		if err != nil || len(other.later) != len(id.later) {
			t.Fatalf("%s became %s, %v", b, again, err)
		}
	})
}

// FuzzKnown: members out of nothing are never more than the file names, and known
// once.
func FuzzKnown(f *testing.F) {
	f.Add([]byte(`{"version":1,"members":[{"ID":"p","Name":"n","Addrs":["/ip4/192.0.2.1/udp/1/quic-v1"]}]}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		members, err := decodeKnown(b)
		if err != nil {
			return
		}
		if all := alsoKnown(members, members); len(all) != len(members) {
			t.Fatalf("%d members became %d", len(members), len(all))
		}
	})
}

// FuzzChoice: what is read is written as it was read.
func FuzzChoice(f *testing.F) {
	f.Add([]byte(`{"version":1,"runtime":"podman","next":"process"}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := decodeChoice(b)
		if err != nil {
			return
		}
		dir := t.TempDir()
		if err := c.Save(dir); err != nil {
			t.Fatal(err)
		}
		if again, err := LoadRuntimeChoice(dir); err != nil || again.Runtime != c.Runtime || again.Next != c.Next {
			t.Fatalf("%+v became %+v, %v", c, again, err)
		}
	})
}
