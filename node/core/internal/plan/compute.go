package plan

import (
	"maps"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/node/core/rollout"
	"holon/scheduler"
)

// result is the plan for one workload, CronJob or object that is being deleted.
type result struct {
	actions []step.Action
	placed  scheduler.Plan
	stable  bool // there is nothing to write, however the runs are
}

// compute plans for one UID. It books the chosen nodes in the view, and writes nothing.
func (pl *Planner) compute(view *scheduler.View, uid crdt.UID) (r result) {
	if w := pl.catalog.Workload(uid); w != nil {
		kind := workload.Of(w)
		slots := kind.Slots(pl.cluster, view, w)
		r.actions = slices.Concat(pl.cluster.Revise(w), pl.planRivals(uid), pl.planClaims(w, slots))
		placed := kind.Place(pl.cluster, view, w, slots)
		for _, d := range placed.Decisions {
			r.actions = append(r.actions, pl.placement(w, d))
		}
		r.actions = append(r.actions, kind.Advance(pl.cluster, view, w, slots, &placed)...)
		r.placed, r.stable = placed, !kind.Traits().Coupled && !w.Deleting && !w.Keeps() && !placed.Heeds && rollout.Done(w, slots)
	}
	if j := pl.catalog.CronJob(uid); j != nil {
		r.actions, r.placed.Again = pl.cluster.PlanCron(j)
	}
	r.actions = append(r.actions, pl.gc.Plan(uid)...)
	r.stable = r.stable && len(r.actions) == 0
	return r
}

// planRivals removes the objects of slots that lost to the one made on the other side of a partition.
func (pl *Planner) planRivals(uid crdt.UID) (actions []step.Action) {
	for _, i := range slices.Sorted(maps.Keys(pl.catalog.Contested(uid))) {
		s := pl.catalog.Slots(uid)[i]
		for _, rival := range s.Rivals {
			actions = append(actions, removeRival{state.SlotKey(s.Namespace, s.ID), rival})
		}
	}
	return actions
}

// planClaims creates the missing claims of a StatefulSet's slots from its templates. The name tells
// whose a claim is, so where both sides of a split create one, the older stays.
func (pl *Planner) planClaims(w *state.Workload, slots []state.Slot) (actions []step.Action) {
	for i := range slots {
		for t := range w.ClaimTemplates {
			index, template := slots[i].ID.Index, &w.ClaimTemplates[t]
			if key := w.ClaimKey(template, index); pl.storage.Locate(key).Claim == nil {
				actions = append(actions, createClaim{key, template, w.Key, index})
			}
		}
	}
	return actions
}

// placement turns a decision of the scheduler into an action.
func (pl *Planner) placement(w *state.Workload, d scheduler.Decision) step.Action {
	slot, exists := pl.catalog.Slots(w.UID)[d.Slot.Index]
	if d.StandIn != nil {
		return setStandIn{w, d.Slot, slot.UID, *d.StandIn}
	}
	a := setHome{workload: w, slot: d.Slot, uid: slot.UID, home: *d.Home, create: !exists}
	if a.create {
		a.revision = pl.FirstRevision(w, d.Slot.Index)
	}
	return a
}
