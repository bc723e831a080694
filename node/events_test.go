package node

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
)

func noteOf(name, by string) (cache.Key, map[string]any) {
	return cache.Key{Resource: state.Events, Namespace: "default", Name: name}, map[string]any{
		"metadata": map[string]any{"namespace": "default", "name": name}, "source": map[string]any{"component": by},
	}
}

// sees waits until a node shows an Event as wanted, nil: not at all.
func (m *member) sees(name string, want func(map[string]any) bool) {
	m.c.t.Helper()
	m.c.await(name+" as "+m.id.Name+" shows it", func() bool {
		events, _, err := m.Events(m.c.t.Context(), "default")
		if err != nil {
			m.c.t.Fatal(err)
		}
		var found map[string]any
		objects := []cache.Object{}
		for _, e := range events {
			objects = append(objects, cache.Object{Key: eventKey(e), Source: cache.Decoded(e)})
			if eventKey(e).Name == name {
				found = e
			}
		}
		if err := m.cfg.Cache.Apply(objects, nil); err != nil { // as the API does
			m.c.t.Fatal(err)
		}
		return want == nil && found == nil || want != nil && found != nil && want(found)
	})
}

// TestAnyNodeWritesEvents: who changes an Event of a client keeps it from then on, and who deletes
// one, its own or another's, has all nodes forget it.
func TestAnyNodeWritesEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		defer c.close()
		c.runWeb(3)
		n1, n2, n3 := c.nodes[0], c.nodes[1], c.nodes[2]
		write := func(m *member, key cache.Key, uid string, value map[string]any) {
			t.Helper()
			if _, err := m.Mutate(t.Context(), holonv1.Mutation{Key: key, UID: uid, New: value}); err != nil {
				t.Fatal(err)
			}
		}
		key, value := noteOf("e", "operator")
		value["count"] = int64(1)
		write(n1, key, "", value)
		if _, err := n1.Mutate(t.Context(), holonv1.Mutation{Key: key, New: value}); !errors.Is(err, holonv1.ErrExists) {
			t.Errorf("made twice: %v", err)
		}
		n2.sees("e", func(e map[string]any) bool { return fmt.Sprint(e["count"]) == "1" })
		value = object.Copy(value)
		value["count"], value["lastTimestamp"] = int64(2), time.Now().UTC().Format(time.RFC3339)
		write(n2, key, "1", value)
		if _, got := n1.holds(); len(got) != 0 {
			t.Errorf("n1 still has %v", got)
		}
		for _, m := range c.nodes {
			m.sees("e", func(e map[string]any) bool { return fmt.Sprint(e["count"]) == "2" })
		}
		write(n3, key, "1", nil)
		for _, m := range c.nodes {
			m.sees("e", nil)
		}

		// What several nodes saw is one Event, and goes as one.
		for _, m := range c.nodes {
			m.events.Record(core.Fact{Reason: "Seen", Message: "by all", About: "nodes//n1"})
		}
		var seen string
		n2.sees("", nil)
		events, _, _ := n2.Events(t.Context(), "default")
		for _, e := range events {
			if e["reason"] == "Seen" {
				seen = eventKey(e).Name
			}
		}
		write(n2, cache.Key{Resource: state.Events, Namespace: "default", Name: seen}, "1", nil)
		for _, m := range c.nodes {
			if got, _ := m.holds(); len(got) == 0 || eventKey(got[len(got)-1]).Name == seen || got[len(got)-1]["reason"] == "Seen" {
				t.Errorf("%s still has %v", m.id.Name, got[len(got)-1])
			}
		}

		n1.mesh.Handle(eventsProtocol, nil) // an earlier version
		n1.events.Record(core.Fact{Reason: "Old", Message: "by one", About: "nodes//n1"})
		events, missing, _ := n2.Events(t.Context(), "default")
		if len(missing) > 0 || !slices.ContainsFunc(events, func(e map[string]any) bool { return e["reason"] == "Old" }) {
			t.Errorf("of an earlier version nothing is heard; missing: %v", missing)
		}
	})
}

func eventKey(e map[string]any) cache.Key {
	return cache.Key{Resource: state.Events, Namespace: cache.MetaString(e, "namespace"), Name: cache.MetaString(e, "name")}
}

// holds is what a node itself answers when it is asked for its Events: its own, and those of clients.
func (m *member) holds() (own, clients []map[string]any) {
	m.c.t.Helper()
	asker := m.c.nodes[(slices.Index(m.c.nodes, m)+1)%len(m.c.nodes)]
	a, err := peers.Ask[map[string][]map[string]any](m.c.t.Context(), asker.peers, m.id.Peer(), eventsProtocol, struct{}{})
	must(m.c.t, err)
	return a["own"], a["clients"]
}

const eventsProtocol = "/holon/events/2"
