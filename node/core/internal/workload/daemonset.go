package workload

import (
	"holon/crdt/state"
	"holon/scheduler"
)

// daemonSet has one slot on each node that fits.
type daemonSet struct{ replicaSet }

func (daemonSet) Traits() Traits { return Traits{PerNode: true} }

func (daemonSet) Slots(c *Cluster, view *scheduler.View, w *state.Workload) []state.Slot {
	if view == nil || w.Stops {
		return nil
	}
	return view.DaemonSlots(w, c.Catalog.Slots(w.UID))
}

// Wants is true before the first plan, so that what runs goes on.
func (daemonSet) Wants(c *Cluster, view *scheduler.View, w *state.Workload, index state.SlotIndex) bool {
	if w.Stops {
		return w.Counts(index)
	}
	s := c.Catalog.Slot(w, index)
	return view == nil || view.DaemonWants(w, &s)
}

func (daemonSet) Show(c *Cluster, _ *scheduler.View, w *state.Workload, sum *Summary, d Display) {
	t := &sum.Total
	n := state.DaemonCounts{Misplaced: t.Excess}
	n.Wanted, n.Placed, n.Ready, n.Available, n.Updated = t.Wanted, t.Placed, t.EitherReady, t.EitherAvailable, t.Updated
	showAs(c, d, w, n, state.DaemonSetFace)
	c.showRevisions(w, d)
}
