package plan

import (
	"cmp"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/scheduler"
)

// View is the scheduler's view of the last plan; nil before the first. It is shared: read only.
func (pl *Planner) View() *scheduler.View { return pl.booking.view }

// Live are the nodes that were live in the last plan, sorted. The list is shared: read only.
func (pl *Planner) Live() []string { return pl.booking.live }

// Settled reports whether the last plan was made with every member heard of, or waited for.
func (pl *Planner) Settled() bool { return pl.settled }

// Due reports whether something that a workload's plan depends on has changed since the last one.
func (pl *Planner) Due(uid crdt.UID) bool { return pl.allDue || pl.due[uid] }

// Slots lists the wanted slots of a workload, including those that were never written.
func (pl *Planner) Slots(w *state.Workload) []state.Slot {
	return workload.Of(w).Slots(pl.cluster, pl.booking.view, w)
}

// Wants reports whether a slot is among them.
func (pl *Planner) Wants(w *state.Workload, index state.SlotIndex) bool {
	return workload.Of(w).Wants(pl.cluster, pl.booking.view, w, index)
}

// FirstRevision is what a slot runs that is created now.
func (pl *Planner) FirstRevision(w *state.Workload, index state.SlotIndex) string {
	return workload.Of(w).FirstRevision(pl.cluster, w, index)
}

// Assigned is the node that runs a slot in the view of the last plan, or "".
func (pl *Planner) Assigned(s *state.Slot) string {
	w := pl.catalog.Workload(s.ID.Workload)
	if pl.booking.view == nil || w == nil {
		return ""
	}
	return pl.booking.view.Assigned(w, s)
}

// Reason is what the last plan said of a slot; empty: it was not planned yet.
func (pl *Planner) Reason(w *state.Workload, slot state.SlotIndex) string {
	return pl.Verdict(w, slot).Text
}

// Verdict is Reason, and whether the slot is pending.
func (pl *Planner) Verdict(w *state.Workload, slot state.SlotIndex) scheduler.Reason {
	reasons := pl.reasons[w.UID]
	at := int(slot - w.First) // of a DaemonSet it is elsewhere
	if at < 0 || at >= len(reasons) || reasons[at].Slot.Index != slot {
		at = slices.IndexFunc(reasons, func(r scheduler.Reason) bool { return r.Slot.Index == slot })
	}
	if at < 0 {
		return scheduler.Reason{}
	}
	return reasons[at]
}

// keepReasons keeps what a plan says of each slot, and notes what is new.
func (pl *Planner) keepReasons(w *state.Workload, now []scheduler.Reason) {
	before := pl.reasons[w.UID]
	if slices.Equal(before, now) {
		return
	}
	pl.sayUnplaced(w, now)
	pl.reasons[w.UID] = now
	if !slices.EqualFunc(before, now, func(a, b scheduler.Reason) bool { return a.Slot == b.Slot }) {
		pl.env.Journal.NoteWorkload(step.SlotsReplaced, w.UID)
		return
	}
	for i := range now {
		if now[i] != before[i] {
			pl.env.Journal.NoteSlot(step.ReasonChanged, now[i].Slot)
		}
	}
}

// saidMax bounds of how many pods of one workload that is told at once.
const saidMax = 8

// sayUnplaced tells of each pod that has found no node, and why, when that changes. The
// scheduler of the workload does, and of a crowd of pods only the first are named.
func (pl *Planner) sayUnplaced(w *state.Workload, reasons []scheduler.Reason) {
	uid, said := w.UID, 0
	if !pl.settled || scheduler.Rank(uid, pl.booking.live, pl.env.Node) != 0 {
		return
	}
	for _, r := range reasons {
		s := pl.catalog.Slot(w, r.Slot.Index)
		if !r.Pending || s.Home.Node != "" || pl.cluster.Queued(w, r.Slot.Index) || pl.Reason(w, r.Slot.Index) == r.Text {
			continue
		}
		if said++; said > saidMax {
			return
		}
		revision := cmp.Or(s.Run.Revision, pl.FirstRevision(w, r.Slot.Index))
		name := workload.PodName(w, &s, revision, s.RunID(revision, ""))
		pl.env.Warn(state.MakeKey(state.Pods, w.Namespace, name), "FailedScheduling", "%s", r.Text)
	}
}
