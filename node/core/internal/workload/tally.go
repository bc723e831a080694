package workload

import (
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/scheduler"
)

// Summary counts the slots of a workload that is not Coupled.
type Summary struct {
	Total      Tally
	ByRevision map[string]Tally
}

// Tally counts slots.
type Tally struct {
	Wanted, Placed, Updated      int
	Ready, Available             int // at the slot's revision
	EitherReady, EitherAvailable int // at that, or at the one that it replaces
	Healthy, Moving              int // as disruption budgets count them
	Excess                       int // not wanted, and still on a live node
	Surge, Surged                int // with a second pod; and that has the present template
	PrevReady, PrevAvailable     int // of the pod that is being replaced
}

// Add counts a slot with a run, or with times -1 takes it out again. During a surge it has a pod of each revision.
func (s *Summary) Add(times int, run state.Run, t Tally) {
	s.Total, s.ByRevision[run.Revision] = s.Total.plus(times, t), s.ByRevision[run.Revision].plus(times, t)
	if t.Surge > 0 {
		s.ByRevision[run.Prev] = s.ByRevision[run.Prev].plus(times, Tally{Placed: 1, Ready: t.PrevReady, Available: t.PrevAvailable})
	}
}

func (t Tally) plus(times int, o Tally) Tally {
	return Tally{
		t.Wanted + times*o.Wanted, t.Placed + times*o.Placed, t.Updated + times*o.Updated,
		t.Ready + times*o.Ready, t.Available + times*o.Available,
		t.EitherReady + times*o.EitherReady, t.EitherAvailable + times*o.EitherAvailable,
		t.Healthy + times*o.Healthy, t.Moving + times*o.Moving, t.Excess + times*o.Excess,
		t.Surge + times*o.Surge, t.Surged + times*o.Surged, t.PrevReady + times*o.PrevReady, t.PrevAvailable + times*o.PrevAvailable,
	}
}

// Tally counts one wanted slot.
func (c *Cluster) Tally(view *scheduler.View, w *state.Workload, s *state.Slot) Tally {
	if s.Home.Node == "" {
		return Tally{Wanted: 1}
	}
	t := Tally{Wanted: 1, Placed: 1, Updated: step.Count(s.Run.Revision == w.Revision && s.Run.Prev == "")}
	if s.Run.Prev != "" {
		t.Surge, t.Surged = 1, step.Count(s.Run.Revision == w.Revision)
		t.PrevReady, t.PrevAvailable = step.Count(c.Statuses.SlotReady(s, s.Run.Prev)), step.Count(c.Statuses.SlotAvailable(s, s.Run.Prev))
	}
	if !slices.ContainsFunc(c.Statuses.SlotRuns(s.ID), func(r roster.Run) bool { return r.Status.Ready }) {
		return t
	}
	ready, available := c.Statuses.SlotReady(s, s.Run.Revision), c.Statuses.SlotAvailable(s, s.Run.Revision)
	t.Ready, t.EitherReady = step.Count(ready), step.Count(ready || t.PrevReady > 0)
	t.Available, t.EitherAvailable = step.Count(available), step.Count(available || t.PrevAvailable > 0)
	t.Healthy, t.Moving = c.health(view, w, s)
	return t
}

// health counts a slot as healthy if it is served, and as moving too if that is not where it belongs.
func (c *Cluster) health(view *scheduler.View, w *state.Workload, s *state.Slot) (healthy, moving int) {
	if s.Home.Node == "" || !c.Statuses.Served(s.ID) {
		return 0, 0
	}
	return 1, step.Count(view == nil || !c.Statuses.EitherAvailableOn(s, view.Assigned(w, s)))
}

// BudgetCounts counts the slots of a workload as disruption budgets do.
func (c *Cluster) BudgetCounts(view *scheduler.View, w *state.Workload) (n state.BudgetCounts) {
	for _, s := range Of(w).Slots(c, view, w) {
		healthy, moving := c.health(view, w, &s)
		n = n.Plus(state.BudgetCounts{Expected: 1, Healthy: healthy, Moving: moving})
	}
	return n
}
