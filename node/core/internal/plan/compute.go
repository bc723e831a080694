package plan

import (
	"cmp"
	"maps"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/handover"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/node/core/rollout"
	"holon/scheduler"
)

// result is the plan for one workload, CronJob or object that is being deleted.
type result struct {
	actions   []step.Action
	placed    scheduler.Plan
	stable    bool      // there is nothing to write, however the runs are
	overQuota string    // see OverQuota
	fullQuota state.Key // the one that has no room for a CronJob's next Job
}

// compute plans for one UID. It books the chosen nodes in the view, and writes nothing.
func (pl *Planner) compute(view *scheduler.View, uid crdt.UID) (r result) {
	if w := pl.catalog.Workload(uid); w != nil {
		r = pl.computeWorkload(view, w)
	}
	if j := pl.catalog.CronJob(uid); j != nil {
		r = pl.computeCron(j)
	}
	r.actions = append(r.actions, pl.gc.Plan(uid)...)
	r.stable = r.stable && len(r.actions) == 0
	return r
}

func (pl *Planner) computeWorkload(view *scheduler.View, w *state.Workload) (r result) {
	kind := workload.Of(w)
	slots := kind.Slots(pl.cluster, view, w)
	if w.Admission.None {
		return awaitAdmission(w, slots)
	}
	quotas := pl.ledgerOf(w)
	allowed, held := quotas.admit(w, slots)
	r.placed = kind.Place(pl.cluster, view, w, allowed)
	if len(held) > 0 {
		r.overQuota, r.placed.Waits, r.placed.Reasons = held[0].Text, true, slices.Concat(r.placed.Reasons, held)
		slices.SortFunc(r.placed.Reasons, func(a, b scheduler.Reason) int { return cmp.Compare(a.Slot.Index, b.Slot.Index) })
	}
	if r.actions = (handover.Broker{Cluster: pl.cluster, Collector: pl.gc}).Plan(w, slots); len(r.actions) > 0 {
		return r
	}
	r.actions = slices.Concat(pl.cluster.Revise(w), pl.planRivals(w.UID), pl.planClaims(w, allowed))
	for _, d := range r.placed.Decisions {
		r.actions = append(r.actions, pl.placement(w, d))
	}
	steps, stalled := quotas.pace(w, kind.Advance(pl.cluster, view, w, slots, &r.placed))
	retired, retiring := quotas.retire(view, w)
	r.actions = slices.Concat(r.actions, steps, retired)
	r.overQuota, r.placed.Waits = cmp.Or(r.overQuota, stalled), r.placed.Waits || stalled != ""
	r.stable = !kind.Traits().Coupled && !w.Deleting && !w.Keeps() && !r.placed.Heeds && len(held) == 0 && !retiring && !w.Admission.Pending &&
		rollout.Done(w, slots)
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
		return setStandIn{w, d.Slot, slot.UID, *d.StandIn, d.Standby}
	}
	a := setHome{workload: w, slot: d.Slot, uid: slot.UID, home: *d.Home, create: !exists}
	if a.create {
		a.revision = pl.FirstRevision(w, d.Slot.Index)
	}
	return a
}
