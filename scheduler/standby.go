package scheduler

import (
	"slices"

	"holon/crdt/state"
)

// nameStandbys names the stand-in of each slot that is at home before it is needed, so that its node can prepare the pod. It comes
// after all placing, since a standby books nothing: if the room is gone when the home fails, the node refuses as any other would.
func (p *planner) nameStandbys(slots []state.Slot) {
	nodes := p.candidates()
	var lacking []int
	for at := range slots {
		s := &slots[at]
		if s.Home.Node == "" || p.v.Assigned(p.w, s) != s.Home.Node {
			continue
		}
		i := slices.IndexFunc(nodes, func(c candidate) bool { return c.node.Name == s.StandIn.Node })
		if s.HasStandIn() && i >= 0 && nodes[i].unsuitable == "" && p.v.serves(p.w, s.ID, s.StandIn.Node) {
			p.standsBy(at, i)
		} else {
			lacking = append(lacking, at)
		}
	}
	for _, at := range lacking {
		s := &slots[at]
		i := p.bestBut(s, s.Home.Node)
		if i < 0 {
			p.plan.Reasons[at].Text += "; no other node can take its warm standby"
			p.plan.Waits = true
			continue
		}
		p.decide(Decision{Slot: s.ID, StandIn: &state.StandIn{Node: nodes[i].node.Name, Basis: s.Home.Term}, Standby: true})
		p.standsBy(at, i)
	}
}

// standsBy counts the standby as a replica of that node, which spreads the next ones.
func (p *planner) standsBy(slot, node int) {
	p.nodes[node].slots++
	p.plan.Reasons[slot].Text += "; its warm standby is assigned to " + p.nodes[node].node.Name
}
