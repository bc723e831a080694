package catalog

import (
	"cmp"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
)

// Heir finds the slot that has taken over a run. Records arrive one by one, so for a moment the former one may claim it too.
func (c *Catalog) Heir(run state.RunID) (heir state.Slot, taken bool) {
	for id := range c.takers[run] {
		s := c.slots[id.Workload][id.Index]
		if !taken || cmp.Or(cmp.Compare(s.Taken.Hops, heir.Taken.Hops), cmp.Compare(s.ID.String(), heir.ID.String())) > 0 {
			heir, taken = s, true
		}
	}
	return heir, taken
}

// Lost reports whether a run that a slot would have as its own belongs to another one.
func (c *Catalog) Lost(slot state.SlotID, run state.RunID) bool {
	heir, taken := c.Heir(run)
	return taken && heir.ID != slot
}

// AnyTaken reports whether any run has changed hands.
func (c *Catalog) AnyTaken() bool { return len(c.takers) > 0 }

// followTaken notes that a slot has changed from one state to another, either of which may be zero.
func (c *Catalog) followTaken(id state.SlotID, before, after state.Taken) {
	if before == after {
		return
	}
	if step.DeleteIn(c.takers, before.Run, id); after.Run != "" {
		step.SetIn(c.takers, after.Run, id, true)
	}
	for _, run := range []state.RunID{before.Run, after.Run} {
		if run == "" {
			continue
		}
		var to roster.Heir
		if s, taken := c.Heir(run); taken {
			to = roster.Heir{Slot: s.ID, Revision: s.Taken.Revision}
		}
		c.statuses.Reassign(run, to)
		for other := range c.takers[run] {
			c.env.Journal.NoteSlot(step.RunTaken, other)
		}
	}
}

// Loose are the bare Pods and the stored ReplicaSets of a namespace, which other workloads may adopt.
func (c *Catalog) Loose(namespace string) map[crdt.UID]bool { return c.loose[namespace] }
