// Package rollout says which slots of a workload get its present template next, and whether
// that gets any further.
package rollout

import "holon/crdt/state"

// Sight is what is seen of slots.
type Sight interface {
	// Available reports whether somebody has a run of a slot at a revision that others may
	// rely on.
	Available(s *state.Slot, revision string) bool
	// Idle reports whether a slot is known to serve nobody.
	Idle(s *state.Slot) bool
	// Known reports whether the template of a revision is here.
	Known(revision string) bool
}

// Step gives a slot another run.
type Step struct {
	Slot *state.Slot
	Run  state.Run
}

// Done reports whether every slot that has a home runs the present template and no other.
func Done(w *state.Workload, slots []state.Slot) bool {
	for i := range slots {
		if s := &slots[i]; s.Home.Node != "" && (s.Run.Revision != w.Revision || s.Run.Prev != "") {
			return false
		}
	}
	return true
}

// Next moves slots to the present template within the workload's bounds: at
// most MaxSurge slots execute two runs, at most MaxUnavailable have none that is
// available. A slot that serves nobody moves at no cost, and one whose template was
// forgotten on the other side of a split must, though the rollout is paused. slots
// are those wanted.
func Next(w *state.Workload, slots []state.Slot, see Sight) (steps []Step) {
	if Done(w, slots) {
		return nil
	}
	if w.Set() {
		return nextOfSet(w, slots, see)
	}
	maxSurge, maxUnavailable := w.Bounds(len(slots))
	surging, unavailable := 0, 0
	for i := range slots {
		s := &slots[i]
		switch {
		case s.Home.Node == "":
			unavailable++
			continue
		case s.Run.Prev != "" && see.Available(s, s.Run.Revision):
			steps = append(steps, Step{s, state.Run{Revision: s.Run.Revision, Nonce: s.Run.Nonce}})
		case s.Run.Prev != "":
			surging++
		}
		if !see.Available(s, s.Run.Revision) && (s.Run.Prev == "" || !see.Available(s, s.Run.Prev)) {
			unavailable++
		}
	}
	for i := range slots {
		s := &slots[i]
		if s.Home.Node == "" || s.Run.Revision == w.Revision || (w.Paused || w.OnDelete) && see.Known(s.Run.Revision) {
			continue
		}
		next := state.Run{Revision: w.Revision, Nonce: s.Run.Nonce}
		switch {
		case s.Run.Prev == w.Revision: // back to what still runs
		case s.Run.Prev != "" && !see.Available(s, s.Run.Revision):
			next.Prev = s.Run.Prev // the template changed again before the new run was ready
		case s.Run.Prev == "" && see.Idle(s): // serves nobody
		case surging < maxSurge:
			next.Prev = s.Run.Revision
			surging++
		case unavailable < maxUnavailable:
			unavailable++
		case unavailable == maxUnavailable && !see.Available(s, s.Run.Revision): // which is counted
		default:
			continue
		}
		steps = append(steps, Step{s, next})
	}
	return steps
}

// nextOfSet gives the slots of a set the present template: from the highest ordinal
// down to the partition, each ready before the next. In place: the old run stops, then
// the new one starts. A slot whose template was forgotten on the other side of a split
// moves in any case.
func nextOfSet(w *state.Workload, slots []state.Slot, see Sight) (steps []Step) {
	down, mayMove := 0, !w.OnDelete
	for i := len(slots) - 1; i >= 0; i-- {
		s := &slots[i]
		if s.Home.Node == "" {
			continue
		}
		lost := !see.Known(s.Run.Revision)
		mayMove = mayMove && s.ID.Index >= w.Partition && down < w.MaxUnavailable
		if s.Run.Revision != w.Revision && (mayMove || lost) {
			steps = append(steps, Step{s, state.Run{Revision: w.Revision, Nonce: s.Run.Nonce}})
			down++
		} else if !see.Available(s, s.Run.Revision) {
			down++
		}
	}
	return steps
}
