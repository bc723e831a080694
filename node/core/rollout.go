package core

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"holon/crdt/state"
	"holon/node/core/rollout"
	"holon/scheduler"
)

// rollout gives slots of a workload the present template, as far as may be now. If that depends on room, the plan waits for more.
func (c *Core) rollout(view *scheduler.View, w *state.Workload, slots []state.Slot, plan *scheduler.Plan) (deeds []deed) {
	for _, step := range rollout.Next(w, slots, sight{c, w, view, plan}) {
		deeds = append(deeds, c.setRun(w, step.Slot, step.Run))
	}
	return deeds
}

// sight answers what a rollout asks about slots and nodes.
type sight struct {
	c    *Core
	w    *state.Workload
	view *scheduler.View
	plan *scheduler.Plan
}

var _ rollout.Capacity = sight{}

func (o sight) Available(s *state.Slot, revision string) bool { return o.c.slotAvailable(s, revision) }
func (o sight) Idle(s *state.Slot) bool                       { return o.c.idle(s) }
func (o sight) Known(revision string) bool                    { return o.c.index.template(o.w.UID, revision) != nil }

// Room counts the workload's own second runs, which no view books. Those of other workloads are left to admission.
// Only a rollout that wants to surge asks, so its plan is made again when room is freed.
func (o sight) Room() map[string]int {
	o.plan.Waits = true
	room := o.view.Room(o.w)
	for node, runs := range o.c.status.runs[o.w.UID] {
		for _, r := range runs {
			room[node] -= count(!o.booked(node, r))
		}
	}
	return room
}

// booked reports whether a run has the room of its slot: it is the present one, or that waits for it to end.
func (o sight) booked(node string, r *state.RunStatus) bool {
	s, ok := o.c.index.slots[o.w.UID][r.Slot.Index]
	if !ok || !o.c.wants(o.w, r.Slot.Index) || o.view.Assigned(o.w, &s) != node {
		return false
	}
	return r.Revision == s.Run.Revision || s.Run.Prev == "" && !o.c.slotReady(&s, s.Run.Revision)
}

func (o sight) Node(s *state.Slot) string { return cmp.Or(o.view.Assigned(o.w, s), s.Home.Node) }

func (o sight) Stuck(s *state.Slot) bool {
	_, byHome := o.c.refusedBy(s.ID, s.Home.Node)
	_, byStandIn := o.c.refusedBy(s.ID, s.StandIn.Node)
	return (byHome || byStandIn) && slices.ContainsFunc(o.plan.Reasons, func(r scheduler.Reason) bool { return r.Slot == s.ID && r.Pending })
}

func (c *Core) setRun(w *state.Workload, s *state.Slot, run state.Run) deed {
	key := state.SlotKey(w.Namespace, s.ID)
	return deed{fmt.Sprintf("%s run %s/%d after %q", key, run.Revision, run.Nonce, run.Prev), func() error {
		return c.set(key, s.UID, map[string][]byte{state.SlotRun: state.EncodeRegister(run)})
	}}
}

// renew gives a slot a new run: its pod was deleted by a user. Where templates are
// exchanged by that alone, it gets the present one.
func (c *Core) renew(w *state.Workload, s *state.Slot) error {
	run := s.Run
	run.Nonce++
	if w != nil && w.OnDelete && c.index.revisions[w.UID][w.Revision].Template != nil {
		run.Revision, run.Prev = w.Revision, ""
	}
	return c.set(state.SlotKey(s.Namespace, s.ID), s.UID, map[string][]byte{state.SlotRun: state.EncodeRegister(run)})
}

// rename replaces the later of two pods that got the same name by chance, as only one of them could be listed or selected. That
// usually happens before it has started. A new nonce ends all runs of a slot, so it waits for rollouts and for absent homes.
func (c *Core) rename(w *state.Workload, slots []state.Slot) (deeds []deed) {
	if w.OneName() || !rollout.Done(w, slots) {
		return nil
	}
	taken := make(map[string]bool, len(slots))
	for i := range slots {
		s := &slots[i]
		if s.Home.Node == "" || c.health(s.Home.Node) != scheduler.Serving {
			continue
		}
		name := podName(w, s.ID, s.Run.Revision, state.MakeRunID(s.ID, s.Run.Revision, s.Home.Node, s.Run.Nonce))
		if taken[name] {
			deeds = append(deeds, c.setRun(w, s, state.Run{Revision: s.Run.Revision, Nonce: s.Run.Nonce + 1}))
		}
		taken[name] = true
	}
	return deeds
}

// idle reports whether a slot is known to serve nobody. Of a home that is out of reach, or has not
// said yet how its pods are, that is not known: they may run on. Nor of this node's own after a
// boot: as a scheduler it once replaced what it had not seen yet.
func (c *Core) idle(s *state.Slot) bool {
	home := s.Home.Node
	return c.believed(home) && (home != c.cfg.Node || c.status.own.Seq > 0) && !c.slotReady(s, s.Run.Revision)
}

// slotAvailable is slotReady for as long as the workload wants.
func (c *Core) slotAvailable(s *state.Slot, revision string) bool {
	return c.slotSome(s, revision, isAvailable)
}

// slotReady reports whether some live node has a ready run of a slot at a
// revision.
func (c *Core) slotReady(s *state.Slot, revision string) bool {
	return c.slotSome(s, revision, isReady)
}

// slotEither asks of both runs of a slot while it moves to another template.
func (c *Core) slotEither(s *state.Slot, is func(*state.Slot, string) bool) bool {
	return is(s, s.Run.Revision) || s.Run.Prev != "" && is(s, s.Run.Prev)
}

// slotSome looks for such a run on the nodes that a slot may run on. Whole workloads are asked this, so the run's ID, which is a
// hash, is compared last.
func (c *Core) slotSome(s *state.Slot, revision string, is func(*state.RunStatus) bool) bool {
	return slices.ContainsFunc(c.status.bySlot[s.ID], func(r placedRun) bool {
		return is(r.status) && r.status.Revision == revision &&
			(r.node == s.Home.Node || s.HasStandIn() && r.node == s.StandIn.Node) && c.believed(r.node) && ofNonce(s, r.node, r.status)
	})
}

// revise stores the present template, unless its rollout waits to be resumed. One that was
// there before, as after an undo, gets the greatest number again. kubectl writes what the
// user says of it a moment later.
func (c *Core) revise(w *state.Workload) []deed {
	if w.OneTemplate() {
		return nil
	}
	r, number := c.index.revisions[w.UID][w.Revision], int64(1)
	for _, other := range c.index.revisions[w.UID] {
		if other.Hash != w.Revision {
			number = max(number, other.Number+1)
		}
	}
	delta := map[string][]byte{}
	switch {
	case r.Template == nil && w.Paused:
		return nil
	case r.Template == nil:
		return []deed{c.newRevision(w, number)}
	case r.Number < number && !w.Paused:
		delta[state.RevisionNumber] = state.EncodeRegister(number)
	}
	if w.Cause != "" && r.Cause != w.Cause {
		delta[state.RevisionCause] = state.EncodeRegister(w.Cause)
	}
	if len(delta) == 0 {
		return nil
	}
	return []deed{{fmt.Sprintf("%s is number %d, %q", r.key, number, w.Cause), func() error { return c.set(r.key, r.uid, delta) }}}
}

// firstRevision is what a slot runs that is made now.
func (c *Core) firstRevision(w *state.Workload, index state.SlotIndex) string {
	if w.Set() && !w.OnDelete && index < w.Partition {
		return c.currentRevision(w)
	}
	if w.Paused {
		return c.pausedRevision(w)
	}
	return w.Revision
}

// pausedRevision is what slots run that are made while the rollout is paused: what most
// of them run, or else the newest template of former days; "": there was none yet.
func (c *Core) pausedRevision(w *state.Workload) string {
	use := map[string]int{}
	for _, s := range c.index.slots[w.UID] {
		use[s.Run.Revision]++
	}
	var best *revision
	for _, hash := range slices.Sorted(maps.Keys(c.index.revisions[w.UID])) {
		r := c.index.revisions[w.UID][hash]
		if best == nil || cmp.Or(cmp.Compare(use[hash], use[best.Hash]), cmp.Compare(r.Number, best.Number)) > 0 {
			best = &r
		}
	}
	if best == nil {
		return ""
	}
	return best.Hash
}

// forgetRevisions drops the oldest templates that no slot uses. Whoever is out of
// reach may be giving one to a slot meanwhile (seed 55 of the histories).
func (c *Core) forgetRevisions(w *state.Workload) []deed {
	all := c.index.revisions[w.UID]
	if len(all) <= w.Kept || !c.allLive() {
		return nil
	}
	used := map[string]bool{w.Revision: true}
	for _, s := range c.index.slots[w.UID] {
		used[s.Run.Revision], used[s.Run.Prev] = true, true
	}
	var idle []revision
	for _, r := range all {
		if !used[r.Hash] {
			idle = append(idle, r)
		}
	}
	slices.SortFunc(idle, func(a, b revision) int { return cmp.Or(cmp.Compare(b.Number, a.Number), b.born.Compare(a.born)) })
	var deeds []deed
	for _, r := range idle[min(len(idle), w.Kept):] {
		deeds = append(deeds, deed{"forget " + string(r.key), func() error { return c.bury(r.key) }})
	}
	return deeds
}
