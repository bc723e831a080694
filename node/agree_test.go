package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/p2p"
	"holon/runtime/guard"
)

func leaseOf(holder string) map[string]any {
	return map[string]any{"spec": map[string]any{"holderIdentity": holder, "leaseDurationSeconds": int64(15)}}
}

func TestCreatesOnThreeNodesHaveOneWinner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		defer c.close()
		time.Sleep(3 * time.Second)
		for resource, value := range map[string]map[string]any{state.ConfigMaps: {"data": map[string]any{"a": "b"}}, state.Leases: leaseOf("a")} {
			errs := make([]error, len(c.nodes))
			var clients sync.WaitGroup
			for i, m := range c.nodes {
				key := cache.Key{Resource: resource, Namespace: "default", Name: "contested"}
				clients.Go(func() { _, errs[i] = m.Mutate(t.Context(), holonv1.Mutation{Key: key, New: value, Conditional: true}) })
			}
			clients.Wait()
			if won := slices.DeleteFunc(slices.Clone(errs), func(err error) bool { return errors.Is(err, holonv1.ErrExists) }); len(won) != 1 || won[0] != nil {
				t.Errorf("%s: %v", resource, errs)
			}
		}
	})
}

func TestALeaseIsALockFromThreeMembersOn(t *testing.T) {
	for _, members := range []int{2, 3} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, members)
			defer c.close()
			time.Sleep(3 * time.Second)
			m, key, warned := c.nodes[1], cache.Key{Resource: state.Leases, Namespace: "default", Name: "leader"}, ""
			made, err := m.Mutate(t.Context(), holonv1.Mutation{Key: key, New: leaseOf("a"), Warn: func(text string) { warned += text }})
			if shown, _ := m.cfg.Cache.Get(key); err != nil || made.RV != shown.RV || strings.Contains(warned, "no lock") != (members == 2) {
				t.Fatalf("%d members: version %d, shown is %d, warning %q: %v", members, made.RV, shown.RV, warned, err)
			}
			for _, other := range c.nodes {
				if other != m {
					c.net.Partition([]p2p.PeerID{m.id.Peer()}, []p2p.PeerID{other.id.Peer()})
				}
			}
			_, err = m.Mutate(t.Context(), holonv1.Mutation{Key: key, UID: cache.UIDOf(made.Value()), Old: made.Value(), New: leaseOf("b")})
			if members == 2 && err != nil || members == 3 && !errors.Is(err, holonv1.ErrNoQuorum) {
				t.Errorf("%d members, cut off: %v", members, err)
			}
		})
	}
}

// A client must not get the version of the next holder's Lease as the answer to its own write.
func TestAnOvertakenLeaseHasNoVersionThatCounts(t *testing.T) {
	c, key := cache.New(7, 1, nil), state.MakeKey(state.Leases, "default", "leader")
	next := cache.Object{Key: cache.Key{Resource: state.Leases, Namespace: "default", Name: "leader"}, Source: cache.Decoded(leaseOf("b"))}
	if err := c.Apply([]cache.Object{next}, nil); err != nil {
		t.Fatal(err)
	}
	got, err := votedLease(c, &core.Ack{Key: key, Lease: &core.Lease{Fields: map[string][]byte{"/spec": []byte(`{"holderIdentity":"a"}`)}}})
	if err != nil || c.Issued(got.RV) || got.Value()["spec"].(map[string]any)["holderIdentity"] != "a" {
		t.Errorf("version %d of %v: %v", got.RV, got.Value(), err)
	}
}

// A deleted Lease that gossip brings late must not make the write of its successor's holder conflict.
func TestALeaseIsNotHiddenByItsPredecessor(t *testing.T) {
	c, key := cache.New(7, 1, nil), state.MakeKey(state.Leases, "default", "leader")
	deleted, current := crdt.UID{1}, crdt.UID{2}
	inRecord := []crdt.UID{deleted, current} // as each read leaves it
	a := agreer{c, func(context.Context, core.Op) (core.Ack, error) {
		lease := &core.Lease{UID: current, Fields: map[string][]byte{"/spec": []byte(`{"holderIdentity":"a"}`)}}
		stored, err := state.Build(lease.Fields)
		if err != nil {
			t.Fatal(err)
		}
		shown := state.Builtin().Of(key).WithMeta(key, inRecord[0].String(), stored)
		inRecord = inRecord[1:]
		return core.Ack{Key: key, UID: current, Agreement: core.Voted, Lease: lease},
			c.Apply([]cache.Object{{Key: object.APIKey(key), Source: cache.Decoded(shown)}}, nil)
	}}
	if got, _, err := a.ReadLease(t.Context(), object.APIKey(key)); err != nil || !c.Issued(got.RV) {
		t.Errorf("version %d of %v: %v", got.RV, got.Value(), err)
	}
}

func TestALeaseThatEndsSoonerIsWrittenBeforeTheBatch(t *testing.T) {
	n := &Node{cfg: Config{LeaseDir: t.TempDir() + "/leases"}}
	until := func() time.Duration {
		leases, err := guardedIn(guard.Dir(n.cfg.LeaseDir))
		if err != nil || len(leases) != 1 {
			t.Fatal(leases, err)
		}
		return leases[0].Until
	}
	lease := func(until time.Duration, sooner bool) core.Guard {
		return core.Guard{Run: "run", Name: "name", Fence: 1, Until: until, Sooner: sooner}
	}
	n.tellGuards([]core.Guard{lease(time.Hour, false)}, true)
	batch := []core.Guard{lease(2*time.Hour, false), lease(time.Minute, true), lease(2*time.Minute, false)}
	if n.tellGuards(batch, false); until() != time.Minute {
		t.Errorf("before the batch is stored, it ends at %v", until())
	}
	if n.tellGuards(batch, true); until() != 2*time.Minute {
		t.Errorf("afterwards it ends at %v", until())
	}
}
