package core

import (
	"cmp"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/scheduler"
)

// explained keeps what a plan says of a workload.
func (c *Core) explained(uid crdt.UID, plan *scheduler.Plan) {
	if !slices.Equal(c.sched.reasons[uid], plan.Reasons) {
		c.derived.workloads[uid] = true
		c.index.outdateReplanned(uid, c.sched.reasons[uid], plan.Reasons)
		c.sayUnplaced(uid, plan.Reasons)
	}
	c.sched.reasons[uid] = plan.Reasons
	setOrDelete(c.sched.waiting, uid, plan.Waits)
	setOrDelete(c.sched.heeding, uid, plan.Heeds)
}

// saidMax bounds of how many pods of one workload that is told at once.
const saidMax = 8

// sayUnplaced tells of each pod that has found no node, and why, when that changes. The
// scheduler of the workload does, and of a crowd of pods only the first are named.
func (c *Core) sayUnplaced(uid crdt.UID, reasons []scheduler.Reason) {
	w, said := c.index.workloads[uid], 0
	if w == nil || !c.sched.settled || scheduler.Rank(uid, c.sched.booking.live, c.cfg.Node) != 0 {
		return
	}
	for _, r := range reasons {
		s := c.index.slots[uid][r.Slot.Index]
		if !r.Pending || s.Home.Node != "" || w.InOrder && !c.nextInOrder(w, r.Slot.Index) || c.whyPlaced(w, r.Slot.Index) == r.Text {
			continue
		}
		if said++; said > saidMax {
			return
		}
		revision := cmp.Or(s.Run.Revision, c.firstRevision(w, r.Slot.Index))
		name := podName(w, r.Slot, revision, state.MakeRunID(r.Slot, revision, "", s.Run.Nonce))
		c.fact(true, state.MakeKey(state.Pods, w.Namespace, name), "FailedScheduling", "%s", r.Text)
	}
}

func setOrDelete(set map[crdt.UID]bool, uid crdt.UID, in bool) {
	if delete(set, uid); in {
		set[uid] = true
	}
}

// explain publishes why a workload is where it is.
func (c *Core) explain(w *state.Workload, slots []SlotExplanation) {
	b := &c.sched.booking
	e := Explanation{Key: w.Key, Slots: slots, workload: w.UID, live: b.live, Majority: b.view != nil && b.view.Majority}
	if w.Awaits > 0 {
		e.TooOld = c.tooOld(w.Awaits)
	}
	c.out.Explained = append(c.out.Explained, e)
}

func (c *Core) explainSlots(w *state.Workload) []SlotExplanation {
	slots := c.wanted(w)
	explained := make([]SlotExplanation, len(slots))
	for i := range slots {
		explained[i] = c.explainSlot(w, &slots[i])
	}
	return explained
}

func (c *Core) explainSlot(w *state.Workload, s *state.Slot) SlotExplanation {
	e := SlotExplanation{Slot: *s, StandIn: c.standsIn(s)}
	if why := c.whyPlaced(w, s.ID.Index); why != "" {
		e.Reasons = []string{why}
	}
	return e
}

// whyPlaced is what the last plan said of a slot; empty: it was not planned yet.
func (c *Core) whyPlaced(w *state.Workload, slot state.SlotIndex) string {
	reasons := c.sched.reasons[w.UID]
	at := int(slot - w.First) // of a DaemonSet it is elsewhere
	if at < 0 || at >= len(reasons) || reasons[at].Slot.Index != slot {
		at = slices.IndexFunc(reasons, func(r scheduler.Reason) bool { return r.Slot.Index == slot })
	}
	if at < 0 {
		return ""
	}
	return reasons[at].Text
}

// Explanation is why a workload is where it is, from this node's view.
type Explanation struct {
	Key      state.Key
	Majority bool
	Slots    []SlotExplanation // shared: read only
	TooOld   []string          // the members that it waits for, as they would misread it
	workload crdt.UID
	live     []string // shared
}

// Order gives the scheduler of the workload and then its standbys.
func (e *Explanation) Order() []string { return scheduler.Order(e.workload, e.live) }

// SlotExplanation is one slot of an Explanation.
type SlotExplanation struct {
	Slot    state.Slot
	StandIn string // who stands in now; Slot keeps the name when that is over
	Reasons []string
}

func (e *SlotExplanation) equal(o *SlotExplanation) bool {
	return e.StandIn == o.StandIn && slices.Equal(e.Reasons, o.Reasons) && e.Slot.Equal(&o.Slot)
}

// assigned is the node that runs a slot in the view of the last plan, or "".
func (c *Core) assigned(s *state.Slot) string {
	w := c.index.workloads[s.ID.Workload]
	if c.sched.booking.view == nil || w == nil {
		return ""
	}
	return c.sched.booking.view.Assigned(w, s)
}

// standsIn is the node that stands in for the home of a slot in this view, until
// the home is ready again and the stand-in stops.
func (c *Core) standsIn(s *state.Slot) string {
	if !s.HasStandIn() {
		return ""
	}
	node := s.StandIn.Node
	if c.assigned(s) == node {
		return node
	}
	if r := c.statusOf(node).Find(state.MakeRunID(s.ID, s.Run.Revision, node, s.Run.Nonce)); r == nil || r.Stopping || !c.live(node) {
		return ""
	}
	return node
}
