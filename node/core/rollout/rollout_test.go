package rollout

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"holon/crdt/state"
)

// seen has the revisions that are available of each slot, by index.
type seen []map[string]bool

func (s seen) Available(slot *state.Slot, revision string) bool { return s[slot.ID.Index][revision] }
func (s seen) Idle(slot *state.Slot) bool                       { return len(s[slot.ID.Index]) == 0 }
func (seen) Known(string) bool                                  { return true }

// cramped is a sight with so much room on its one node, in which every surge is stuck or none is.
type cramped struct {
	seen
	room  int
	stuck bool
}

func (c cramped) Room() map[string]int { return map[string]int{"n": c.room} }

func (cramped) Node(s *state.Slot) string { return s.Home.Node }

func (c cramped) Stuck(s *state.Slot) bool { return c.stuck && !c.Available(s, s.Run.Revision) }

// count says how many slots execute two runs, and how many have none that is available.
func (s seen) count(slots []state.Slot) (surging, unavailable int) {
	for i := range slots {
		run := &slots[i].Run
		if run.Prev != "" {
			surging++
		}
		if !s[i][run.Revision] && !s[i][run.Prev] {
			unavailable++
		}
	}
	return surging, unavailable
}

// TestARolloutKeepsItsBounds: afterwards no more slots have two runs, or none that is available,
// than may have or had before.
func TestARolloutKeepsItsBounds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &state.Workload{
			Revision: "c", MaxSurge: rapid.IntRange(0, 2).Draw(t, "surge"), MaxUnavailable: rapid.IntRange(1, 2).Draw(t, "unavailable"),
		}
		w.Replicas = rapid.IntRange(1, 6).Draw(t, "replicas")
		slots, see := make([]state.Slot, w.Replicas), make(seen, w.Replicas)
		for i := range slots {
			s := &slots[i]
			s.ID.Index, s.Home.Node, see[i] = state.SlotIndex(i), "n", map[string]bool{}
			s.Run.Revision = rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "revision")
			if s.Run.Revision != "a" && rapid.Bool().Draw(t, "two") {
				s.Run.Prev = "a"
			}
			for _, revision := range []string{s.Run.Revision, s.Run.Prev} {
				if revision != "" && rapid.Bool().Draw(t, "available") {
					see[i][revision] = true
				}
			}
		}
		surge, unavailable := see.count(slots)
		maxSurge, maxUnavailable := w.Bounds(len(slots))
		var sight Sight = see
		if rapid.Bool().Draw(t, "cramped") {
			sight = cramped{see, rapid.IntRange(0, 2).Draw(t, "room"), rapid.Bool().Draw(t, "stuck")}
		}
		for _, step := range Next(w, slots, sight) {
			step.Slot.Run = step.Run
		}
		if surging, down := see.count(slots); surging > max(surge, maxSurge) || down > max(unavailable, maxUnavailable) {
			t.Fatalf("%d slots have two runs (%d before, at most %d), %d none that is available (%d before, at most %d)",
				surging, surge, maxSurge, down, unavailable, maxUnavailable)
		}
	})
}

func TestAStuckSurgeGivesWay(t *testing.T) {
	for _, c := range []struct {
		name          string
		unavailable   int
		stuck, paused bool
		steps         int
	}{
		{name: "as many as may be unavailable", unavailable: 2, stuck: true, steps: 2},
		{name: "none if none may be", stuck: true},
		{name: "none that is merely slow", unavailable: 2},
		{name: "none while paused", unavailable: 2, stuck: true, paused: true},
	} {
		w := &state.Workload{Revision: "new", Replicas: 3, MaxSurge: 3, MaxUnavailable: c.unavailable, Paused: c.paused}
		slots, see := make([]state.Slot, w.Replicas), make(seen, w.Replicas)
		for i := range slots {
			slots[i].ID.Index, slots[i].Home.Node, slots[i].Run = state.SlotIndex(i), "n", state.Run{Revision: "new", Prev: "old"}
			see[i] = map[string]bool{"old": true}
		}
		steps := Next(w, slots, cramped{seen: see, stuck: c.stuck})
		if len(steps) != c.steps || slices.ContainsFunc(steps, func(s Step) bool { return s.Run != state.Run{Revision: "new"} }) {
			t.Errorf("%s: %+v", c.name, steps)
		}
	}
}
