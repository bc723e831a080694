package rollout

import (
	"testing"

	"pgregory.net/rapid"

	"holon/crdt/state"
)

// seen has the revisions that are available of each slot, by index.
type seen []map[string]bool

func (s seen) Available(slot *state.Slot, revision string) bool { return s[slot.ID.Index][revision] }
func (s seen) Idle(slot *state.Slot) bool                       { return len(s[slot.ID.Index]) == 0 }
func (seen) Known(string) bool                                  { return true }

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
		for _, step := range Next(w, slots, see) {
			step.Slot.Run = step.Run
		}
		if surging, down := see.count(slots); surging > max(surge, maxSurge) || down > max(unavailable, maxUnavailable) {
			t.Fatalf("%d slots have two runs (%d before, at most %d), %d none that is available (%d before, at most %d)",
				surging, surge, maxSurge, down, unavailable, maxUnavailable)
		}
	})
}
