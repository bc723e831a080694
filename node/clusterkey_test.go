package node

import (
	"crypto/ed25519"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holon/p2p/cert"
	"holon/runtime/runtimetest"
)

// newcomer is a machine that has joined through a member, with only what that has granted it. stored has the cluster key once
// the machine has written it to its disk.
func (c *cluster) newcomer(through *member, introduces bool) (m *member, stored *atomic.Pointer[ed25519.PrivateKey]) {
	c.t.Helper()
	name, token := fmt.Sprint("n", len(c.nodes)+1), through.joinToken()
	key := ed25519.NewKeyFromSeed(slices.Repeat([]byte{byte(len(c.nodes) + 1)}, ed25519.SeedSize))
	grant, err := through.admit(c.t.Context(), cert.JoinRequest{
		Version: cert.Version, Cluster: token.Cluster, TokenID: token.ID, Secret: token.Secret, Name: name,
		PublicKey: key.Public().(ed25519.PublicKey), Introduce: introduces,
	})
	if err != nil {
		c.t.Fatalf("%s cannot join through %s: %v", name, through.id.Name, err)
	}
	chain, err := grant.Chain.Encode()
	if err != nil {
		c.t.Fatal(err)
	}
	stored = new(atomic.Pointer[ed25519.PrivateKey])
	m = &member{
		c: c, disk: &memory{pairs: map[string][]byte{}}, dir: c.t.TempDir(), machine: Machine{"machine-id": name},
		id:   Identity{Name: name, Key: key, Cluster: grant.Cluster, ClusterKey: grant.ClusterKey, Chain: chain, Known: grant.Members, DataKeys: grant.DataKeys},
		host: runtimetest.NewSimulated(runtimetest.HostConfig{Node: name, Program: program}),
		configure: func(cfg *Config) {
			cfg.Introduce = introduces
			cfg.SaveClusterKey = func(key ed25519.PrivateKey) error { stored.Store(&key); return nil }
		},
	}
	c.nodes = append(c.nodes, m)
	m.up()
	if err := m.Introduce(c.t.Context(), false, nil); err != nil {
		c.t.Fatal(err)
	}
	return m, stored
}

// Each machine admits its successor and is then switched off for good.
func TestMachinesAreReplacedWithoutEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		last := c.nodes[0]
		defer func() { last.down() }()
		for range cert.MaxDepth + 2 {
			next, _ := c.newcomer(last, true)
			time.Sleep(5 * time.Second)
			last.down()
			last = next
		}
	})
}

func TestOnlyThoseWhoMayAdmitStoreTheClusterKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		defer c.close()
		_, trusted := c.newcomer(c.nodes[0], true)
		_, exposed := c.newcomer(c.nodes[0], false)
		time.Sleep(time.Minute)
		if key := trusted.Load(); key == nil || !key.Equal(c.key) {
			t.Error("a member that may admit others has not stored the cluster key")
		}
		if exposed.Load() != nil {
			t.Error("a member with --no-introduce has the cluster key")
		}
	})
}

// After an update or a rotation, the one node with the key may be the last to restart.
func TestAMemberIsAskedForTheClusterKeyAgainAfterItsRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 1, func(m *member) { m.id.ClusterPrivate = nil })
		defer c.close()
		first := c.nodes[0]
		_, stored := c.newcomer(first, true)
		time.Sleep(time.Minute)
		if stored.Load() != nil {
			t.Fatal("it has a key that nobody had")
		}
		first.down()
		first.id.ClusterPrivate = c.key
		first.up()
		c.await("the key is stored", func() bool { return stored.Load() != nil })
	})
}
