package core

import (
	"slices"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/node/core/clone"
)

// TestACloneIsNamed in the status that all members read, once as an Event, and until nobody
// has met both for a while.
func TestACloneIsNamed(t *testing.T) {
	x := newCrowd(t, 1, state.Resources{CPU: 4000, Memory: 1 << 30, Pods: 8})
	said := func() string {
		for _, c := range x.roster.Statuses.Own().Conditions {
			if c.Type == state.Cloned && c.True {
				return c.Message
			}
		}
		return ""
	}
	if said() != "" {
		t.Errorf("before there is a clone the node says %q", said())
	}
	told := 0
	for range 3 {
		x.now += clone.Lasts / 2
		facts := x.Step(x.now, Cloned{At: "10.1.2.3"}).Facts
		if slices.ContainsFunc(facts, func(f Fact) bool { return f.Reason == "Cloned" }) {
			told++
		}
		x.rest()
		if !strings.Contains(said(), "10.1.2.3") {
			t.Fatalf("of its clone the node says %q", said())
		}
	}
	if told != 1 {
		t.Errorf("one clone made %d Events", told)
	}
	x.now += clone.Lasts
	x.Step(x.now, Woke{})
	x.rest()
	if said() != "" {
		t.Errorf("of a clone that is gone the node says %q", said())
	}
}
