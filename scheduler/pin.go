package scheduler

import (
	"fmt"

	"holon/crdt/state"
)

// Pin is what the volumes of a slot ask. What is there stays there: a slot runs where its
// data is, or nowhere.
type Pin struct {
	Keeps bool   // the slot has volumes that outlive its pods
	Node  string // that has them, or will; empty: none yet
	// Regions are those of volumes that users have written and that no pod has used yet.
	Regions []*Region
	// Freed: the home had them, and they were given up. So somebody else may run the slot.
	Freed bool
	// Pledged: nothing is on Node yet, but a slot that shares the volumes has its home there.
	Pledged bool
	// Shared: other slots of the workload have the same, so where one goes all go.
	Shared bool
	// Remote: all of them are on NFS servers, so they tie it to no node. Many: their claims also allow several nodes at once.
	Remote, Many bool
	// Replicates: one of them is yet to be made, as a replicated volume. Copied: all that are on Node have copies on other nodes.
	Replicates, Copied bool
	// Missing says why the slot cannot run anywhere; empty: it may.
	Missing string
	Claim   state.Key // one of those that are on Node, for words
}

const (
	// VolumeOnUnreachableNode begins the reason of a slot whose data nobody here can reach.
	VolumeOnUnreachableNode = "VolumeOnUnreachableNode"
	volumeElsewhere         = "node(s) had volume node affinity conflict"
	noReplicas              = "node(s) cannot have replicated volumes (see 'holon describe node')"
)

// pin is what the volumes of a slot ask in this view.
func (v *View) pin(w *state.Workload, slot state.SlotID) Pin {
	if v.Pin == nil || !w.Keeps() {
		return Pin{}
	}
	return v.Pin(w, slot)
}

// released reports whether another node than the home may run a slot at once, whatever
// its kind: the home has not got the data, and starts without it nothing.
// Such a stand-in needs no majority, because no other node could run the slot.
func (v *View) released(w *state.Workload, s *state.Slot) bool {
	pin := v.pin(w, s.ID)
	return pin.Freed || v.elsewhere(&pin, s.Home.Node)
}

// standsIn reports whether a stand-in of a slot counts: of a StatefulSet it does no more
// once it is not allowed.
func (v *View) standsIn(w *state.Workload, s *state.Slot) bool {
	return v.GetsStandIn(w, s.ID) || !w.Set() && !w.Keeps() || v.released(w, s)
}

// GetsStandIn reports whether a slot may run on another node while its home may still run it.
func (v *View) GetsStandIn(w *state.Workload, slot state.SlotID) bool {
	return w.StandIn || w.Roams && v.pin(w, slot).Many
}

// Movable reports whether a slot may leave a home that is in reach while a second pod of it starts.
func (v *View) Movable(w *state.Workload, slot state.SlotID) bool {
	return w.StandIn || w.Roams && v.pin(w, slot).Remote
}

// holds reports whether a node goes on with a slot although it shall be emptied, since
// what the slot needs is there alone.
func (v *View) holds(h Health, pin *Pin, node string) bool {
	n := v.Node(node)
	return pin.Node == node && (h == Drained || h == Expelling) && n != nil && !n.Silent
}

// whyWaits says of a slot whose data nobody here can reach what it waits for; empty: it
// is none.
func (v *View) whyWaits(w *state.Workload, slot state.SlotID) string {
	pin := v.pin(w, slot)
	if pin.Node == "" {
		return ""
	}
	where, waits := "unreachable", "the pod waits until it returns or"
	switch n := v.Node(pin.Node); {
	case n == nil:
		where, waits = "gone for good", "the pod waits"
	case !n.Silent && n.Health != Lost:
		return ""
	}
	_, namespace, claim := pin.Claim.Split()
	if pin.Copied {
		return fmt.Sprintf("%s: the primary of persistentvolumeclaim %q is %s, which is %s; the pod follows when a copy takes over or is promoted",
			VolumeOnUnreachableNode, claim, pin.Node, where)
	}
	return fmt.Sprintf("%s: the data of persistentvolumeclaim %q is on %s, which is %s; %s until you give up the data (holon volume abandon "+
		"%s/%s)",
		VolumeOnUnreachableNode, claim, pin.Node, where, waits, namespace, claim)
}
