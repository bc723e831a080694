package scheduler

import (
	"cmp"
	"strings"

	"holon/crdt/state"
)

// Obstacle is what keeps a slot off a node. The zero value is nothing.
type Obstacle struct {
	Why string
	// Lasting says that it follows from what the pod asks and what the node is, so waiting will not remove it. A cordon, a node's
	// health and the other pods on it all pass.
	Lasting bool
}

// Try asks whether a slot that is booked nowhere could go to one node, as Place would if its volumes allowed only that one. pin is
// what they ask apart from that. It books nothing.
func Try(v *View, w *state.Workload, slot state.SlotID, pin Pin, node string) Obstacle {
	at, known := v.position(node)
	if !known {
		return Obstacle{Why: "node(s) were " + Gone.String()}
	}
	n := v.Nodes[at]
	if pin.excludes(n) {
		return Obstacle{Why: volumeElsewhere, Lasting: !n.Unknown}
	}
	if why := v.demand(w).never(n); why != "" {
		return Obstacle{Why: why, Lasting: !n.Unknown}
	}
	before := v.Pin
	defer func() { v.Pin = before }()
	v.Pin = func(*state.Workload, state.SlotID) Pin { return Pin{Keeps: true, Node: node} }
	p, s := planner{v: v, w: w}, &state.Slot{ID: slot}
	if p.best(s) == at || p.displacing(s) == at {
		return Obstacle{}
	}
	if why := p.obstacle(at); why != "" {
		return Obstacle{Why: why}
	}
	reason, _ := v.refused(slot, node)
	return Obstacle{Why: "node(s) refused it (" + reason + ")"}
}

// never says why a node would take no slot of the workload even if it were well, empty and not cordoned; "": it would.
func (d *demand) never(n *Node) string {
	ideal := Node{Name: n.Name, Labels: n.Labels, Level: state.Level, Allocatable: n.Allocatable, Devices: n.Devices}
	for _, taint := range n.Taints {
		if !strings.HasPrefix(taint.Key, conditionTaints) {
			ideal.Taints = append(ideal.Taints, taint)
		}
	}
	return cmp.Or(d.unsuitable(&ideal, false), d.shortage(&ideal))
}

// conditionTaints begins the taints that come and go with the state of a node, such as a shortage of memory.
const conditionTaints = "node.kubernetes.io/"
