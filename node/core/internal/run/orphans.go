package run

import (
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
)

// orphans removes the pods that no run accounts for.
type orphans struct {
	env       *step.Env
	roster    *roster.Roster
	catalog   *catalog.Catalog
	plan      *plan.Planner
	agenda    *agenda
	table     *table
	outbox    *outbox
	admission *admission

	grace time.Duration // from boot, for pods of workloads that this node has not heard of
}

// sweep stops pods that have no run: left by a former life of this node,
// or of a slot that is gone. A pod whose workload this node has never heard of is
// left alone for a while and until a peer has been asked: nothing is deleted
// because information is missing. Where everything is to stop, nothing is missing.
func (op *orphans) sweep(stopping bool) {
	op.agenda.sweepAt = 0
	for _, id := range step.SortedKeys(op.table.strangers) {
		pod := op.table.seen[id]
		slot, err := state.ParseSlotID(pod.Slot)
		if heir, taken := op.catalog.Heir(id); taken { // the pod itself still names the slot that it was made for
			slot, err = heir.ID, nil
		}
		known := err == nil && (op.catalog.Retired(slot.Workload) || op.catalog.Workload(slot.Workload) != nil)
		if known && !stopping && op.waitsForTemplate(slot, id) {
			continue
		}
		alone := op.roster.Alone()
		if patience := op.env.Booted + op.grace; !known && !stopping && (op.env.Now < patience || !op.env.Records.Met() && !alone) {
			op.agenda.sweepAt = max(patience, op.env.Now+time.Second)
			continue
		}
		op.env.Warn("", "OrphanRemoved", "stopping pod %s/%s (run %s), which is not assigned to this node", pod.Namespace, pod.Name, id)
		r := &record{id: id, stopped: true, template: op.admission.strangersTemplate(id), workload: &state.Workload{Namespace: pod.Namespace, Name: pod.Name, Key: state.MakeKey(state.Pods, pod.Namespace, pod.Name)}}
		r.needs = *op.admission.needsOfStranger(id)
		op.admission.turnOut(r)
		op.table.put(r, state.Slot{})
		op.outbox.give(r, Order{Kind: Stop, Grace: workload.DefaultGrace})
	}
}

// waitsForTemplate reports whether a run may be wanted here but cannot be judged
// yet, because the record of its slot or of its template is on its way.
func (op *orphans) waitsForTemplate(id state.SlotID, run state.RunID) bool {
	w := op.catalog.Workload(id.Workload)
	s, ok := op.catalog.Slots(id.Workload)[id.Index]
	if w == nil || !op.plan.Wants(w, id.Index) {
		return false
	}
	if !ok {
		return true // the slot's record is on its way
	}
	prev := s.RunID(s.Run.Prev, op.env.Node)
	return op.catalog.Template(w.UID, s.Run.Revision) == nil || run == prev && op.catalog.Template(w.UID, s.Run.Prev) == nil
}
