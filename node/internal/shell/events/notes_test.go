package events

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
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
	if _, _, err := n.keep(0, key, value); !errors.Is(err, holonv1.ErrInvalid) {
		t.Errorf("a message of %d bytes: %v", noteBytesMax, err)
	}
}
