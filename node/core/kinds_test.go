package core

import (
	"testing"

	"holon/crdt/state"
)

func TestWhatNodesPlanByIsFollowed(t *testing.T) {
	readers := newSpreader(t).readers
	planned := map[string]bool{}
	for k := range state.Builtin().All() {
		if k.Reader > state.Anybody {
			planned[k.Resource] = true
			if _, followed := readers[k.Resource]; !followed {
				t.Errorf("nodes plan by %s, and records.go has no reader for it", k.Resource)
			}
		}
	}
	for resource := range readers {
		if !planned[resource] {
			t.Errorf("%s has a reader, and nobody plans by it", resource)
		}
	}
}
