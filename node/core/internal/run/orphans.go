package run

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
)

// sweepOrphans stops pods that have no run: left by a former life of this node,
// or of a slot that is gone. A pod whose workload this node has never heard of is
// left alone for a while and until a peer has been asked: nothing is deleted
// because information is missing. Where everything is to stop, nothing is missing.
func (rn *Runner) sweepOrphans() {
	rn.sweepAt = 0
	for _, id := range step.SortedKeys(rn.strangers) {
		pod := rn.seen[id]
		slot, err := state.ParseSlotID(pod.Slot)
		if heir, taken := rn.catalog.Heir(id); taken { // the pod itself still names the slot that it was made for
			slot, err = heir.ID, nil
		}
		known := err == nil && (rn.catalog.Retired(slot.Workload) || rn.catalog.Workload(slot.Workload) != nil)
		if known && !rn.gate.stopping && rn.waitsForTemplate(slot, id) {
			continue
		}
		alone := rn.roster.Alone()
		if patience := rn.env.Booted + rn.cfg.OrphanGrace; !known && !rn.gate.stopping && (rn.env.Now < patience || !rn.env.Records.Met() && !alone) {
			rn.sweepAt = max(patience, rn.env.Now+time.Second)
			continue
		}
		rn.env.Warn("", "OrphanRemoved", "stopping pod %s/%s (run %s), which is not assigned to this node", pod.Namespace, pod.Name, id)
		r := &record{id: id, stopped: true, template: rn.strangersTemplate(id), workload: &state.Workload{Namespace: pod.Namespace, Name: pod.Name, Key: state.MakeKey(state.Pods, pod.Namespace, pod.Name)}}
		r.needs = *rn.needsOfStranger(id)
		rn.put(r, state.Slot{})
		rn.order(r, Order{Kind: Stop, Grace: workload.DefaultGrace})
	}
}

// strangersTemplate is what a pod without a run was made from, as far as the records
// tell: that of its run, or else any of its workload, or else an empty one. By it
// the pod's room is booked until it is gone.
func (rn *Runner) strangersTemplate(id state.RunID) *corev1.PodTemplateSpec {
	found := &corev1.PodTemplateSpec{}
	slot, err := state.ParseSlotID(rn.seen[id].Slot)
	if err != nil {
		return found
	}
	revisions := slices.Collect(maps.Keys(rn.catalog.Revisions(slot.Workload)))
	if w := rn.catalog.Workload(slot.Workload); w != nil {
		revisions = append(revisions, w.Revision)
	}
	slices.Sort(revisions)
	nonce := rn.catalog.Slots(slot.Workload)[slot.Index].Run.Nonce
	for _, hash := range revisions {
		if t := rn.catalog.Template(slot.Workload, hash); t != nil {
			found = t
			if state.MakeRunID(slot, hash, rn.env.Node, nonce) == id {
				return t
			}
		}
	}
	return found
}

// waitsForTemplate reports whether a run may be wanted here but cannot be judged
// yet, because the record of its slot or of its template is on its way.
func (rn *Runner) waitsForTemplate(id state.SlotID, run state.RunID) bool {
	w := rn.catalog.Workload(id.Workload)
	s, ok := rn.catalog.Slots(id.Workload)[id.Index]
	if w == nil || !rn.plan.Wants(w, id.Index) {
		return false
	}
	if !ok {
		return true // the slot's record is on its way
	}
	prev := s.RunID(s.Run.Prev, rn.env.Node)
	return rn.catalog.Template(w.UID, s.Run.Revision) == nil || run == prev && rn.catalog.Template(w.UID, s.Run.Prev) == nil
}
