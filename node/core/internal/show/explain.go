package show

import (
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/roster"
	"holon/scheduler"
)

// Explanation is why a workload is where it is, from this node's view.
type Explanation struct {
	Key      state.Key
	Majority bool
	Slots    []SlotExplanation // shared: read only
	TooOld   []string          // the members that it waits for, as they would misread it
	workload crdt.UID
	live     []string // shared
}

// Order gives the scheduler of the workload and then its standbys.
func (e *Explanation) Order() []string { return scheduler.Order(e.workload, e.live) }

// SlotExplanation is one slot of an Explanation.
type SlotExplanation struct {
	Slot    state.Slot
	StandIn string // who stands in now; Slot keeps the name when that is over
	Reasons []string
	Pending bool // no node runs it, for those reasons
}

func (e *SlotExplanation) equal(o *SlotExplanation) bool {
	return e.StandIn == o.StandIn && e.Pending == o.Pending && slices.Equal(e.Reasons, o.Reasons) && e.Slot.Equal(&o.Slot)
}

// explain publishes why a workload is where it is.
func (pr *Presenter) explain(w *state.Workload, slots []SlotExplanation) {
	view := pr.plan.View()
	e := Explanation{Key: w.Key, Slots: slots, workload: w.UID, live: pr.plan.Live(), Majority: view != nil && view.Majority}
	if w.Awaits > 0 {
		e.TooOld = pr.roster.Levels.TooOld(w.Awaits)
	}
	pr.explanations = append(pr.explanations, e)
}

func (pr *Presenter) explainSlots(w *state.Workload) []SlotExplanation {
	slots := pr.plan.Slots(w)
	explained := make([]SlotExplanation, len(slots))
	for i := range slots {
		explained[i] = pr.explainSlot(w, &slots[i])
	}
	return explained
}

func (pr *Presenter) explainSlot(w *state.Workload, s *state.Slot) SlotExplanation {
	e := SlotExplanation{Slot: *s, StandIn: pr.standsIn(s)}
	if why := pr.plan.Verdict(w, s.ID.Index); why.Text != "" {
		e.Reasons, e.Pending = []string{why.Text}, why.Pending
	}
	return e
}

// standsIn is the node that stands in for the home of a slot in this view, until
// the home is ready again and the stand-in stops.
func (pr *Presenter) standsIn(s *state.Slot) string {
	if !s.HasStandIn() {
		return ""
	}
	node := s.StandIn.Node
	if pr.plan.Assigned(s) == node {
		return node
	}
	run := s.RunID(s.Run.Revision, node)
	if !pr.roster.Live(node) || !slices.ContainsFunc(pr.statuses.SlotRuns(s.ID), func(r roster.Run) bool { return r.Status.Run == run && !r.Status.Stopping }) {
		return ""
	}
	return node
}
