package node

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/seal"
	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/p2p"
)

func (m *member) newestOf() (id seal.ID) {
	infos, _ := m.DataKeys(m.c.t.Context())
	for _, info := range infos {
		if info.Newest {
			id, _ = seal.ParseID(info.ID)
		}
	}
	return id
}

// keysIn are the data keys under which a Secret has values.
func keysIn(o cache.Object) map[seal.ID]bool {
	found := map[seal.ID]bool{}
	registers, _ := object.Registers(state.Builtin().Look(o.Resource), o.Value())
	for path, value := range registers {
		if id, err := state.SealedWith(value); err == nil && state.SealedPath(o.Resource, path) {
			found[id] = true
		}
	}
	return found
}

// wrapped is what m has stored of a data key for another member; nil: nothing.
func (m *member) wrapped(id seal.ID, other *member) []byte {
	return m.document()[state.MakeKey(state.DataKeys, "", id.String())].Live().Registers["/wrapped/"+string(other.id.Peer())].Value
}

func (c *cluster) agreeOnKeys(n int) {
	c.t.Helper()
	c.await("every node has all data keys and agrees on the newest", func() bool {
		return !slices.ContainsFunc(c.nodes, func(m *member) bool {
			return len(m.security.Keys.Held()) != n || m.newestOf() != c.nodes[0].newestOf()
		})
	})
}

func (c *cluster) split(minority int) {
	var a, b []p2p.PeerID
	for i, m := range c.nodes {
		if i < minority {
			a = append(a, m.id.Peer())
		} else {
			b = append(b, m.id.Peer())
		}
	}
	c.net.Partition(a, b)
	time.Sleep(5 * time.Second)
}

// TestRotationOnBothSidesOfASplit: each side goes on with its own key, and after
// the heal everybody reads everything and goes on with one of the two.
func TestRotationOnBothSidesOfASplit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		defer c.close()
		one, three := c.nodes[0], c.nodes[2]
		if err := one.create(state.Secrets, "s", secret(map[string]string{"a": "0", "b": "0"})); err != nil {
			t.Fatal(err)
		}
		c.everyoneReads("s", "a", "0")
		c.split(1)
		for i, m := range []*member{one, three} {
			if _, err := m.RotateDataKey(t.Context()); err != nil {
				t.Fatal(err)
			}
			if err := m.write("s", []string{"a", "b"}[i], planted); err != nil {
				t.Fatal(err)
			}
		}
		if one.newestOf() == three.newestOf() {
			t.Error("both sides made one key")
		}
		if got, err := one.read("s", "a"); err != nil || got != planted {
			t.Errorf("n1 reads %q, %v", got, err)
		}
		c.net.Heal()
		c.everyoneReads("s", "a", planted)
		c.everyoneReads("s", "b", planted)
		c.agreeOnKeys(3)
		c.await("all is sealed with the newest key", func() bool {
			o, _ := one.cfg.Cache.Get(secretNamed("s"))
			return len(keysIn(o)) == 1 && keysIn(o)[one.newestOf()]
		})
		c.everyoneReads("s", "a", planted)
		infos, err := three.DataKeys(t.Context())
		if err != nil || len(infos) != 3 || infos[2].Sealed != 1 || !infos[2].Newest || infos[0].Sealed+infos[1].Sealed != 0 || infos[1].Lacking != nil {
			t.Errorf("keys: %+v, %v", infos, err)
		}
		if found := c.leaks(); len(found) > 0 {
			t.Errorf("the secret can be read in %q", found)
		}
	})
}

// TestNothingIsSealedAnewDuringASplit: a re-seal is a write, and would undo an
// edit on the other side that happens to lose against it.
func TestNothingIsSealedAnewDuringASplit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		defer c.close()
		one, three := c.nodes[0], c.nodes[2]
		if err := one.create(state.Secrets, "s", secret(map[string]string{"a": "0"})); err != nil {
			t.Fatal(err)
		}
		c.everyoneReads("s", "a", "0")
		c.split(1)
		for range 5 { // so that what is written there later has the greater stamp
			if _, err := three.RotateDataKey(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if err := one.write("s", "a", "1"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		o, _ := three.cfg.Cache.Get(secretNamed("s"))
		if keysIn(o)[three.newestOf()] {
			t.Error("the secret was sealed anew while a member was out of reach")
		}
		c.net.Heal()
		c.everyoneReads("s", "a", "1")
		c.await("all is sealed with the newest key", func() bool {
			o, _ := one.cfg.Cache.Get(secretNamed("s"))
			return len(keysIn(o)) == 1 && keysIn(o)[one.newestOf()]
		})
		c.everyoneReads("s", "a", "1")
	})
}

// TestAMemberThatLeavesKnowsNoLaterKey: the others rotate by themselves, once.
func TestAMemberThatLeavesKnowsNoLaterKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		defer c.close()
		c.await("the first key is wrapped for all", func() bool {
			infos, _ := c.nodes[0].DataKeys(t.Context())
			return len(infos) == 1 && infos[0].Lacking == nil
		})
		if err := c.nodes[2].Leave(t.Context(), func(string) {}); err != nil {
			t.Fatal(err)
		}
		gone := c.nodes[2]
		c.nodes = c.nodes[:2]
		c.agreeOnKeys(2)
		if err := c.nodes[1].create(state.Secrets, "s", secret(map[string]string{"a": planted})); err != nil {
			t.Fatal(err)
		}
		c.everyoneReads("s", "a", planted)
		o, _ := c.nodes[0].cfg.Cache.Get(secretNamed("s"))
		if _, err := gone.Open(o); !isLocked(err) {
			t.Errorf("with the keys of the one that left: %v", err)
		}
		key := c.nodes[0].newestOf()
		if c.nodes[0].wrapped(key, c.nodes[1]) == nil {
			t.Error("the new key is not wrapped for one that stays")
		}
		if c.nodes[0].wrapped(key, gone) != nil {
			t.Error("the new key is wrapped for the one that left")
		}
		time.Sleep(time.Minute)
		c.agreeOnKeys(2)
		c.nodes = append(c.nodes, gone) // to be ended
	})
}

func isLocked(err error) bool {
	var locked *seal.LockedError
	return errors.As(err, &locked)
}

// TestTheFirstKeyOfAnOlderCluster: where nobody has a key, one is made; a write
// before that is refused, not stored in the clear.
func TestTheFirstKeyOfAnOlderCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		defer c.close()
		for _, m := range c.nodes {
			m.down()
			m.id.DataKeys = nil
			for key := range m.disk.pairs {
				if strings.HasPrefix(key, "r/"+state.DataKeys) {
					delete(m.disk.pairs, key)
				}
			}
			delete(m.disk.pairs, "m/context")
		}
		for _, m := range c.nodes {
			m.up()
		}
		if err := c.nodes[0].create(state.Secrets, "s", secret(map[string]string{"a": planted})); !errors.Is(err, holonv1.ErrSealed) {
			t.Errorf("a secret without any key: %v", err)
		}
		c.await("a key is made", func() bool { return len(c.nodes[0].security.Keys.Held()) > 0 })
		c.agreeOnKeys(len(c.nodes[0].security.Keys.Held()))
		if err := c.nodes[0].create(state.Secrets, "s", secret(map[string]string{"a": planted})); err != nil {
			t.Fatal(err)
		}
		c.everyoneReads("s", "a", planted)
	})
}

// TestAMissingKey: who lacks a key says which and what to do, keeps the object,
// and lets nobody overwrite it.
func TestAMissingKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		defer c.close()
		n, other := c.nodes[0], c.nodes[1]
		if err := other.create(state.Secrets, "s", secret(map[string]string{"password": planted})); err != nil {
			t.Fatal(err)
		}
		c.everyoneReads("s", "password", planted)
		c.await("n1 has heard all there is of the key", func() bool {
			infos, _ := n.DataKeys(t.Context())
			return len(infos) == 1 && infos[0].Lacking == nil
		})
		time.Sleep(5 * time.Second)
		// n1 loses the key twice: from its identity, and from the record that would bring it back.
		key := n.newestOf()
		lost := n.wrapped(key, n)
		rewrap := func(value []byte) {
			_, err := n.ask(t.Context(), core.Mutate{
				Key: state.MakeKey(state.DataKeys, "", key.String()), Upsert: true, NewUID: state.DerivedUID("datakey", key.String()),
				New: map[string][]byte{"/wrapped/" + string(n.id.Peer()): value},
			})
			must(t, err)
		}
		rewrap(state.EncodeRegister([]byte("damaged")))
		n.down()
		n.id.DataKeys = nil
		n.up()
		c.await("n1 takes pods again", func() bool { return n.readyNodes() == 2 && other.readyNodes() == 2 })
		_, err := n.read("s", "password")
		if !errors.Is(err, holonv1.ErrSealed) || !isLocked(err) || !strings.Contains(err.Error(), other.newestOf().String()) || !strings.Contains(err.Error(), "identity.json") {
			t.Errorf("reading without the key: %v", err)
		}
		if err := n.write("s", "password", "other"); !errors.Is(err, holonv1.ErrSealed) {
			t.Errorf("writing without the key: %v", err)
		}
		if err := n.create(state.Deployments, "web", secretPod()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Second)
		for _, spec := range n.ordered() {
			t.Errorf("a pod started without its secret: %+v", spec)
		}
		rewrap(lost)
		c.await("the pods run once the key is back", func() bool { return len(n.readyPods()) == 2 })
		if len(n.ordered()) == 0 {
			t.Error("no pod has waited on n1")
		}
		c.everyoneReads("s", "password", planted)
	})
}

// TestADatabaseLostKeepsTheKeys: identity.json has them.
func TestADatabaseLostKeepsTheKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 2, func(m *member) {
			m.configure = func(cfg *Config) { cfg.SaveDataKeys = func(keys [][]byte) error { m.id.DataKeys = keys; return nil } }
		})
		defer c.close()
		m := c.nodes[1]
		if _, err := c.nodes[0].RotateDataKey(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.agreeOnKeys(2)
		if err := c.nodes[0].create(state.Secrets, "s", secret(map[string]string{"a": planted})); err != nil {
			t.Fatal(err)
		}
		c.everyoneReads("s", "a", planted)
		m.down()
		m.disk.pairs = map[string][]byte{}
		m.up()
		if len(m.security.Keys.Held()) != 2 {
			t.Errorf("%d keys are left of 2", len(m.security.Keys.Held()))
		}
		c.everyoneReads("s", "a", planted)
	})
}

// TestWritingTheSameAgain changes nothing, though it is sealed anew.
func TestWritingTheSameAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		defer c.close()
		n := c.nodes[0]
		if err := n.create(state.Secrets, "s", secret(map[string]string{"a": planted, "b": "x"})); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		record := "r/" + string(state.MakeKey(state.Secrets, "default", "s"))
		before := n.disk.value(record)
		if err := n.write("s", "a", planted); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if !bytes.Equal(before, n.disk.value(record)) {
			t.Error("writing a value again changed the record")
		}
	})
}
