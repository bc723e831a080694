// Package handover lets a running pod change hands, which is all that adopting, releasing and orphaning are. A slot takes
// over a run that is there (state.Taken), and the slot that had it goes on to its next one. The containers are not touched.
//
// A pod that is released becomes a stored Pod, and one that is adopted ceases to be one. So afterwards each is an
// ordinary pod of its kind, and no other part knows the difference. The package keeps no state.
package handover

import (
	"cmp"
	"fmt"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
)

// Broker says which pods change hands.
type Broker struct {
	*workload.Cluster
	Collector *gc.Collector
}

// Plan is what has to change hands on account of a workload with some wanted slots. If it is not empty, nothing else should be
// written about those slots in the same plan.
func (b Broker) Plan(w *state.Workload, slots []state.Slot) []step.Action {
	if actions := b.letGo(w, slots); len(actions) > 0 {
		return actions
	}
	if w.Bare() || w.Deleting || w.Term > 0 || !b.Catalog.Amended(w.Namespace) && len(b.Catalog.Loose(w.Namespace)) == 0 ||
		!b.Catalog.Follows(defaults.AdoptPods) {
		return nil
	}
	return append(b.planReleases(w, slots), b.planAdoptions(w, slots)...)
}

// letGo repairs what a partition can leave: a slot that still claims a run which another one has taken.
func (b Broker) letGo(w *state.Workload, slots []state.Slot) (actions []step.Action) {
	if !b.Catalog.AnyTaken() {
		return nil
	}
	for i := range slots {
		for _, p := range podsOf(w, &slots[i]) {
			heir, taken := b.Catalog.Heir(p.run)
			switch {
			case !taken || heir.ID == p.slot.ID:
			case !w.Bare():
				actions = append(actions, moveOn{p})
			case heir.Owner != w.Key: // or both sides have released it, and the younger Pod goes anyway
				actions = append(actions, gc.DeleteObject{Key: w.Key, How: state.Background})
			}
		}
	}
	return actions
}

// pod is one run of a slot.
type pod struct {
	of             *state.Workload
	slot           state.Slot
	run            state.RunID
	revision, node string
}

// podsOf lists the runs that a slot may have, those on its home first.
func podsOf(w *state.Workload, s *state.Slot) (pods []pod) {
	nodes := []string{s.Home.Node}
	if s.HasStandIn() {
		nodes = append(nodes, s.StandIn.Node)
	}
	for _, node := range nodes {
		for _, revision := range []string{s.Run.Revision, s.Run.Prev} {
			if node != "" && revision != "" && !workload.Spent(w, s) {
				pods = append(pods, pod{w, *s, s.RunID(revision, node), revision, node})
			}
		}
	}
	return pods
}

// serving is the pod that stands for a slot: one that is ready, or else the present one on its home.
func (b Broker) serving(w *state.Workload, s *state.Slot) (p pod, has bool) {
	pods := podsOf(w, s)
	for _, p := range pods {
		if b.Statuses.Ready(p.node, p.run) {
			return p, true
		}
	}
	if len(pods) == 0 {
		return p, false
	}
	return pods[0], true
}

func (b Broker) face(p *pod) *state.PodFace {
	status := state.RunStatus{Run: p.run, Revision: p.revision, Slot: p.slot.ID}
	if reported := b.Statuses.Of(p.node).Find(p.run); reported != nil {
		status.Created = reported.Created
	}
	return new(b.Face(p.of, p.slot.ID, p.node, &status))
}

// give creates a slot of a workload for a pod, and has the pod's former slot move on.
func (b Broker) give(p *pod, to *state.Workload, index state.SlotIndex, revision string) error {
	id := state.SlotID{Workload: to.UID, Index: index}
	taken := state.Taken{
		Run: p.run, As: state.MakeRunID(id, revision, p.node, 0), Revision: revision, Hops: p.slot.Taken.Hops + 1,
		Name: workload.PodName(p.of, &p.slot, p.revision, p.run), UID: workload.PodUID(p.of, &p.slot, p.run),
	}
	uid, err := workload.CreateSlot(b.Env, to, id, state.Run{Revision: revision}, taken)
	if err != nil {
		return err
	}
	home := state.Home{Node: p.node, Term: 1}
	return cmp.Or(b.Env.SetRanked(state.SlotKey(to.Namespace, id), uid, state.SlotHome, home.Term, state.EncodeRegister(home)), moveOn{*p}.Apply(b.Env))
}

// moveOn gives a slot a new run in place of a pod that it no longer has.
type moveOn struct{ pod }

func (a moveOn) String() string { return fmt.Sprintf("%s lets go of %s", a.slot.ID, a.run) }

func (a moveOn) Apply(env *step.Env) error {
	next := a.slot.Run
	next.Nonce++
	values := map[string][]byte{state.SlotRun: state.EncodeRegister(next)}
	if a.slot.Taken.Run == a.run {
		values[state.SlotTaken] = nil
	}
	return env.Set(state.SlotKey(a.slot.Namespace, a.slot.ID), a.slot.UID, values)
}

// create stores a workload, and returns it as the catalog has read it.
func (b Broker) create(key state.Key, from *pod, values map[string][]byte) (*state.Workload, error) {
	if b.Env.Records.Record(key).Live() != nil {
		return nil, fmt.Errorf("%w: %s exists already; delete it first", step.ErrInvalid, key)
	}
	// Each side of a partition makes an object of its own, since one that may be deleted has a single birth.
	uid := state.DerivedUID("handover", string(key), string(from.run), fmt.Sprint(b.Env.Records.ID(), from.slot.UID, from.slot.Run.Nonce))
	if err := b.Env.Edits.Create(key, uid, values); err != nil {
		return nil, err
	}
	w := b.Catalog.Workload(b.Catalog.UID(key))
	if w == nil {
		return nil, fmt.Errorf("%s cannot be read back", key)
	}
	return w, nil
}

// amend writes registers of a derived pod's amendment. That record is never deleted, so it has one UID everywhere.
func amend(env *step.Env, namespace, pod string, values map[string][]byte) error {
	if len(values) == 0 {
		return nil
	}
	return env.Set(state.MakeKey(state.PodMeta, namespace, pod), state.DerivedUID("podmeta", pod), values)
}

// cleared removes all registers of an object.
func cleared(o *crdt.Object) map[string][]byte {
	values := map[string][]byte{}
	if o != nil {
		for path := range o.Registers {
			values[path] = nil
		}
	}
	return values
}
