package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/node/api"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/internal/object"
)

func noteOf(name, by string) (cache.Key, map[string]any) {
	return cache.Key{Resource: state.Events, Namespace: "default", Name: name}, map[string]any{
		"metadata": map[string]any{"namespace": "default", "name": name}, "source": map[string]any{"component": by},
	}
}

// TestTheLoudestClientLosesFirst: who writes without end pushes out his own Events only.
func TestTheLoudestClientLosesFirst(t *testing.T) {
	var n notes
	add := func(now core.Instant, name, by string) (gone []cache.Key) {
		t.Helper()
		key, value := noteOf(name, by)
		_, gone, err := n.keep(now, key, value)
		if err != nil {
			t.Fatal(err)
		}
		return gone
	}
	add(0, "quiet", "operator")
	for i := range notesMax + 50 {
		gone := add(0, fmt.Sprint("loud-", i), "loop")
		if want := i + 2 - notesMax; len(gone) != min(max(want, 0), 1) || want > 0 && gone[0].Name != fmt.Sprint("loud-", want-1) {
			t.Fatalf("after %d events %v go", i+2, gone)
		}
	}
	if got := n.list(0, ""); len(got) != notesMax || eventKey(got[0]).Name != "quiet" {
		t.Errorf("%d are kept, from %v on", len(got), got[0])
	}
	if gone := add(ringAgeMax+1, "late", "operator"); len(gone) != notesMax || n.bytes > 200 {
		t.Errorf("an hour later %d go, and %d bytes are left", len(gone), n.bytes)
	}
	key, value := noteOf("long", "loop")
	value["message"] = strings.Repeat("x", noteBytesMax)
	if _, _, err := n.keep(0, key, value); !errors.Is(err, api.ErrInvalid) {
		t.Errorf("a message of %d bytes: %v", noteBytesMax, err)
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
			if _, err := m.Mutate(t.Context(), api.Mutation{Key: key, UID: uid, New: value}); err != nil {
				t.Fatal(err)
			}
		}
		key, value := noteOf("e", "operator")
		value["count"] = int64(1)
		write(n1, key, "", value)
		if _, err := n1.Mutate(t.Context(), api.Mutation{Key: key, New: value}); !errors.Is(err, api.ErrExists) {
			t.Errorf("made twice: %v", err)
		}
		n2.sees("e", func(e map[string]any) bool { return eventCount(e) == 1 })
		value = object.Copy(value)
		value["count"], value["lastTimestamp"] = int64(2), time.Now().UTC().Format(time.RFC3339)
		write(n2, key, "1", value)
		if got := len(n1.notes.list(n1.now(), "")); got != 0 {
			t.Errorf("n1 still has %d", got)
		}
		for _, m := range c.nodes {
			m.sees("e", func(e map[string]any) bool { return eventCount(e) == 2 })
		}
		write(n3, key, "1", nil)
		for _, m := range c.nodes {
			m.sees("e", nil)
		}

		// What several nodes saw is one Event, and goes as one.
		for _, m := range c.nodes {
			m.journal(core.Fact{Reason: "Seen", Message: "by all", About: "nodes//n1"})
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
			if got := m.ring.list(m.now(), ""); len(got) == 0 || eventKey(got[len(got)-1]).Name == seen || got[len(got)-1]["reason"] == "Seen" {
				t.Errorf("%s still has %v", m.id.Name, got[len(got)-1])
			}
		}

		n1.mesh.Handle(eventsProtocol, nil) // an earlier version
		n1.journal(core.Fact{Reason: "Old", Message: "by one", About: "nodes//n1"})
		events, missing, _ := n2.Events(t.Context(), "default")
		if len(missing) > 0 || !slices.ContainsFunc(events, func(e map[string]any) bool { return e["reason"] == "Old" }) {
			t.Errorf("of an earlier version nothing is heard; missing: %v", missing)
		}
	})
}
