package workload

import (
	"cmp"
	"fmt"
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/scheduler"
)

// statefulSet has pods with names and claims of their own, which start and move one at a time.
type statefulSet struct{ replicaSet }

func (statefulSet) Traits() Traits { return Traits{Exclusive: true, Ordinal: true, Coupled: true} }

func (statefulSet) PodName(w *state.Workload, slot state.SlotID, _ string, _ state.RunID) string {
	return state.SetPodName(w.Name, slot.Index)
}

func (k statefulSet) FirstRevision(c *Cluster, w *state.Workload, index state.SlotIndex) string {
	if !w.OnDelete && index < w.Partition {
		return c.currentRevision(w)
	}
	return k.replicaSet.FirstRevision(c, w, index)
}

// Place leaves out the slots whose turn has not come.
func (statefulSet) Place(c *Cluster, view *scheduler.View, w *state.Workload, slots []state.Slot) scheduler.Plan {
	var open []state.Slot
	var held []scheduler.Reason
	for i, why := range c.turns(view, w, slots) {
		if why == "" {
			open = append(open, slots[i])
		} else {
			held = append(held, scheduler.Reason{Slot: slots[i].ID, Text: why, Pending: slots[i].Home.Node == ""})
		}
	}
	plan := scheduler.Place(view, w, open)
	plan.Waits = plan.Waits || len(held) > 0 // perhaps for a namesake, which frees room when it goes
	plan.Reasons = slices.Concat(plan.Reasons, held)
	slices.SortFunc(plan.Reasons, func(a, b scheduler.Reason) int { return cmp.Compare(a.Slot.Index, b.Slot.Index) })
	return plan
}

// turns says of each slot of a set what it waits for; "": for nothing. In an ordered set
// one that has never run waits until all below it are ready. One that is ready and shall
// move waits while any other is not, or moves: in between nobody runs it.
// The order is enforced here and not at each start, so that a rebooted node starts its
// slots without waiting.
func (c *Cluster) turns(view *scheduler.View, w *state.Workload, slots []state.Slot) []string {
	why, waitsFor, unready := make([]string, len(slots)), state.SlotIndex(-1), 0
	for i := range slots {
		s := &slots[i]
		ready := s.Home.Node != "" && c.Statuses.SlotAvailable(s, s.Run.Revision)
		if s.Home.Node == "" && w.InOrder && waitsFor >= 0 {
			why[i] = fmt.Sprintf("starts once %s is ready", state.SetPodName(w.Name, waitsFor))
		}
		if s.Home.Node == "" && c.namesake(w, s.ID.Index) {
			why[i] = fmt.Sprintf("starts once the Pod %s is deleted, which has its name and may have its volumes", state.SetPodName(w.Name, s.ID.Index))
		}
		if !ready {
			unready++
			if waitsFor < 0 {
				waitsFor = s.ID.Index
			}
		}
	}
	for i := range slots {
		s := &slots[i]
		if s.Home.Node == "" || !c.Statuses.AvailableOn(s, s.Home.Node) || view.Assigned(w, s) != "" {
			continue
		}
		if unready > 0 {
			why[i] = s.Home.Node + " is no longer supposed to run it; it moves once all other replicas are ready"
		}
		unready++
	}
	return why
}

// currentRevision is the one that slots below the partition have: what the lowest
// placed slot runs that has not got the present one.
func (c *Cluster) currentRevision(w *state.Workload) string {
	for i := range state.SlotIndex(w.Replicas) {
		if s := c.Catalog.Slots(w.UID)[w.First+i]; s.Run.Revision != "" && s.Run.Revision != w.Revision {
			return s.Run.Revision
		}
	}
	return w.Revision
}

// Queued reports whether a slot that was never placed waits for the one below it or for its name, and so has no pod yet.
func (c *Cluster) Queued(w *state.Workload, index state.SlotIndex) bool {
	below := c.Catalog.Slot(w, index-1)
	return w.Set() && c.namesake(w, index) || w.InOrder && index != w.First && (below.Home.Node == "" || !c.Statuses.SlotAvailable(&below, below.Run.Revision))
}

// namesake reports whether a stored Pod has the name of a slot's, as one that was orphaned does.
func (c *Cluster) namesake(w *state.Workload, index state.SlotIndex) bool {
	return c.Catalog.Workload(c.Catalog.UID(state.MakeKey(state.Pods, w.Namespace, state.SetPodName(w.Name, index)))) != nil
}

func (k statefulSet) Show(c *Cluster, view *scheduler.View, w *state.Workload, _ *Summary, d Display) {
	n := state.SetCounts{CurrentRevision: c.currentRevision(w)}
	for _, s := range k.Slots(c, view, w) {
		if s.Home.Node == "" {
			continue
		}
		n.Placed++
		n.Ready += step.Count(c.Statuses.SlotReady(&s, s.Run.Revision))
		n.Available += step.Count(c.Statuses.SlotAvailable(&s, s.Run.Revision))
		n.Updated += step.Count(s.Run.Revision == w.Revision)
		n.Current += step.Count(s.Run.Revision == n.CurrentRevision)
	}
	n.Placed += c.excess(w)
	showAs(c, d, w, n, state.StatefulSetFace)
	c.showRevisions(w, d)
}

// excess counts the slots that are not wanted any more and that some node in sight
// still has.
func (c *Cluster) excess(w *state.Workload) int {
	slots := map[state.SlotIndex]bool{}
	for node, runs := range c.Statuses.Runs(w.UID) {
		for _, r := range runs {
			if c.Roster.Live(node) && !w.Counts(r.Slot.Index) {
				slots[r.Slot.Index] = true
			}
		}
	}
	return len(slots)
}
