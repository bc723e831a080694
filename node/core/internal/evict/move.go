// Package evict carries out users' requests to delete, evict and rebalance pods, within their
// disruption budgets. It keeps nothing between requests.
package evict

import (
	"holon/crdt/state"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
)

// Mover writes what such a request asks for, judged by the last plan.
type Mover struct {
	env      *step.Env
	roster   *roster.Roster
	statuses *roster.Statuses
	catalog  *catalog.Catalog
	cluster  *workload.Cluster
	plan     *plan.Planner
}

// New makes a mover.
func New(c *workload.Cluster, pl *plan.Planner) *Mover {
	return &Mover{c.Env, c.Roster, c.Statuses, c.Catalog, c, pl}
}

// DeletePod gives the slot behind a derived pod a new run.
func (mv *Mover) DeletePod(slot state.SlotID) error {
	s, ok := mv.catalog.Slots(slot.Workload)[slot.Index]
	if !ok {
		return step.ErrNotFound
	}
	return mv.renew(mv.catalog.Workload(slot.Workload), &s)
}

// renew gives a slot a new run: its pod was deleted by a user. Where templates are
// exchanged by that alone, it gets the present one.
func (mv *Mover) renew(w *state.Workload, s *state.Slot) error {
	run := s.Run
	run.Nonce++
	if w != nil && w.OnDelete && mv.catalog.Revisions(w.UID)[w.Revision].Template != nil && mv.plan.Affords(w, s) {
		run.Revision, run.Prev = w.Revision, ""
	}
	return mv.env.Set(state.SlotKey(s.Namespace, s.ID), s.UID, map[string][]byte{state.SlotRun: state.EncodeRegister(run)})
}

// whyHomesStay says why no slot may get another home now; empty: it may. The last plan's view may
// be of before this node slept (seed 1702 of kind returns).
func (mv *Mover) whyHomesStay() string {
	switch {
	case mv.roster.HomesHeld():
		return "many members disappeared at once, so no pod moves for good for now"
	case !mv.roster.Majority():
		return "this node cannot reach a majority, without which no pod moves for good"
	}
	return ""
}

// moveHome gives a slot a home of the next term, and says why.
func (mv *Mover) moveHome(w *state.Workload, s *state.Slot, node, reason, why string) error {
	home := state.Home{Node: node, Term: s.Home.Term + 1}
	if err := mv.env.SetRanked(state.SlotKey(w.Namespace, s.ID), s.UID, state.SlotHome, home.Term, state.EncodeRegister(home)); err != nil {
		return err
	}
	if node == "" {
		mv.env.Info(w.Key, reason, "slot %d: %s", s.ID.Index, why)
		return nil
	}
	mv.env.Info(w.Key, reason, "assigned slot %d to %s: %s", s.ID.Index, node, why)
	return nil
}
