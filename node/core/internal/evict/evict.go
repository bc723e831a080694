package evict

import (
	"fmt"

	"holon/crdt/state"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/scheduler"
)

// Eviction is core.Evict.
type Eviction struct {
	Slot   state.SlotID
	Node   string
	DryRun bool
}

// Evict gives the slot behind a pod another home, if its budget lets it: whoever runs
// it goes on until the new home is ready, as wherever a home moves. A bare pod is
// deleted, as Kubernetes does. Homes move in the view of a majority only.
// The move uses the term that this node has seen, so a race with the scheduler has
// one winner everywhere.
func (mv *Mover) Evict(op Eviction) error {
	w := mv.catalog.Workload(op.Slot.Workload)
	s, ok := mv.catalog.Slots(op.Slot.Workload)[op.Slot.Index]
	if w == nil || !ok {
		return step.ErrNotFound
	}
	if !mv.plan.Wants(w, s.ID.Index) && w.Evicted == "" {
		return nil // it stops anyway
	}
	if op.Node == "" && !workload.TraitsOf(w).IsPod {
		return nil // it waits for a node and disturbs nobody
	}
	gone := workload.TraitsOf(w).IsPod && !w.StandIn
	if !w.Bare() && w.Template.Spec.NodeName != "" || w.Job != nil && w.Job.Policy.Failure != nil {
		return mv.evictByEnding(w, &s, op)
	}
	if pin := mv.plan.Pin(w, s.ID); !gone && pin.Node != "" && pin.Node == op.Node {
		return mv.evictPinned(w, &s, op)
	}
	if !gone && !workload.TraitsOf(w).PerNode {
		if elsewhere, err := mv.movable(w, &s, op.Node); elsewhere || err != nil {
			return err
		}
	}
	if err := mv.spend(w, &s, op.Node); err != nil {
		return err
	}
	switch {
	case (gone || workload.TraitsOf(w).PerNode) && op.DryRun:
		return nil
	case gone:
		return gc.Delete(mv.env, w.Key, "")
	case workload.TraitsOf(w).PerNode:
		return mv.renew(w, &s) // it is deleted, and its node gets another one
	}
	node, why := scheduler.Elsewhere(mv.plan.View(), w, &s, op.Node)
	switch {
	case node == "":
		return fmt.Errorf("%w: %s", step.ErrStays, why)
	case op.DryRun:
		return nil
	}
	return mv.moveHome(w, &s, node, "Evicted", "evicted from "+op.Node)
}

// evictByEnding is for a pod whose template names its node, and for one whose Job says what is to follow from an eviction.
// The latter is placed anew, or its successor would start on a node that is being drained.
func (mv *Mover) evictByEnding(w *state.Workload, s *state.Slot, op Eviction) error {
	anew, why := w.Template.Spec.NodeName == "", "evicted from "+op.Node
	if anew {
		if elsewhere, err := mv.movable(w, s, op.Node); elsewhere || err != nil {
			return err
		}
	}
	if err := mv.spend(w, s, op.Node); err != nil || op.DryRun {
		return err
	}
	if err := mv.cluster.Disrupt(w, s, s.RunID(s.Run.Revision, op.Node), state.EvictedByUser, why); err != nil || !anew {
		return err
	}
	again := mv.catalog.Slots(w.UID)[s.ID.Index]
	return mv.moveHome(w, &again, "", "Evicted", why)
}

// evictPinned ends the pod of a slot whose data is on its node. It waits without a home,
// until that node takes pods again, as in Kubernetes.
func (mv *Mover) evictPinned(w *state.Workload, s *state.Slot, op Eviction) error {
	if mv.plan.View() == nil || !mv.plan.Settled() || mv.plan.Due(w.UID) {
		return fmt.Errorf("%w: it is being scheduled right now", step.ErrStays)
	}
	if why := mv.whyHomesStay(); why != "" {
		return fmt.Errorf("%w: %s", step.ErrStays, why)
	}
	if err := mv.spend(w, s, op.Node); err != nil || op.DryRun {
		return err
	}
	if err := mv.renew(w, s); err != nil {
		return err
	}
	again := mv.catalog.Slots(w.UID)[s.ID.Index]
	return mv.moveHome(w, &again, "", "Evicted", "evicted from "+op.Node+", which has its volume; it waits until that node accepts pods again")
}

// movable reports whether the slot of a pod is elsewhere already, or why it cannot get
// another home now.
func (mv *Mover) movable(w *state.Workload, s *state.Slot, node string) (elsewhere bool, err error) {
	view := mv.plan.View()
	if view == nil || !mv.plan.Settled() {
		return false, fmt.Errorf("%w: this node has just started", step.ErrStays)
	}
	if mv.plan.Due(w.UID) {
		return false, fmt.Errorf("%w: it is being scheduled right now", step.ErrStays)
	}
	switch at := view.Assigned(w, s); {
	case at == node:
	case at == "" && s.Home.Node == node && mv.roster.Live(node):
		return false, fmt.Errorf("%w: %s", step.ErrStays, mv.plan.Reason(w, s.ID.Index))
	default:
		return true, nil
	}
	if !view.Movable(w, s.ID) && !workload.TraitsOf(w).Exclusive {
		return false, fmt.Errorf("%w: %s has the annotation %s: %s", step.ErrTwice, w.Key, state.StandInAnnotation, state.StandInNever)
	}
	if why := mv.whyHomesStay(); why != "" {
		return false, fmt.Errorf("%w: %s", step.ErrStays, why)
	}
	return false, nil
}
