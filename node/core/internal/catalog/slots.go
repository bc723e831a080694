package catalog

import (
	"iter"
	"maps"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// Slots are the stored slots of a workload.
func (c *Catalog) Slots(uid crdt.UID) map[state.SlotIndex]state.Slot { return c.slots[uid] }

// Slot is a slot of a workload; one that was never written has no home.
func (c *Catalog) Slot(w *state.Workload, index state.SlotIndex) state.Slot {
	if s, ok := c.slots[w.UID][index]; ok {
		return s
	}
	return state.Slot{ID: state.SlotID{Workload: w.UID, Index: index}, Namespace: w.Namespace, Owner: w.Key}
}

// Here are the slots of a workload whose home or stand-in is this node.
func (c *Catalog) Here(uid crdt.UID) map[state.SlotIndex]bool { return c.here[uid] }

// WorkloadsHere yields the workloads that have such slots.
func (c *Catalog) WorkloadsHere() iter.Seq[crdt.UID] { return maps.Keys(c.here) }

// Contested are the slots of a workload that have rivals.
func (c *Catalog) Contested(uid crdt.UID) map[state.SlotIndex]bool { return c.contested[uid] }

func (c *Catalog) readSlot(key state.Key, rec *crdt.Record) error {
	_, _, name := key.Split()
	id, err := state.ParseSlotID(name)
	if err != nil {
		return err
	}
	s, ok, err := state.DecodeSlot(key, rec)
	if err != nil {
		return err
	}
	c.env.Journal.NoteSlot(step.SlotChanged, id)
	defer c.followTaken(id, c.slots[id.Workload][id.Index].Taken, s.Taken)
	if step.DeleteIn(c.contested, id.Workload, id.Index); len(s.Rivals) > 0 {
		step.SetIn(c.contested, id.Workload, id.Index, true)
	}
	if !ok {
		step.DeleteIn(c.slots, id.Workload, id.Index)
		step.DeleteIn(c.here, id.Workload, id.Index)
		return nil
	}
	step.SetIn(c.slots, id.Workload, id.Index, s)
	if s.Home.Node == c.env.Node || s.HasStandIn() && s.StandIn.Node == c.env.Node {
		step.SetIn(c.here, id.Workload, id.Index, true)
	} else {
		step.DeleteIn(c.here, id.Workload, id.Index)
	}
	return nil
}
