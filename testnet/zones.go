package testnet

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core"
)

// zonesFeature: nodes change their zones, and the voters follow. A vote moves only after a long lull, so the history is slow and
// is drawn rarely.
var zonesFeature = feature{
	name:    "zones",
	without: []string{"ties"},
	tune: func(h *history) {
		h.Nodes = []int{4, 4, 6}[h.Seed%3] // some member has no vote
		h.slowTo(4 * time.Second)
		h.calmFor(90 * time.Second)
	},
	join: func(w *World) role {
		el := w.electorate
		for i, n := range w.nodes {
			w.nodes[0].setZone(n.name, simZones[i%len(simZones)])
		}
		return role{operate: el.crowdZone, often: 12, judge: el.judgeZones}
	},
}

var simZones = []string{"a", "b", "c"}

// followZones adopts that default.
func (n *Node) followZones() { n.choose(defaults.Adopted, defaults.FollowZones) }

func (n *Node) zoneOf(name string) string {
	key := state.MakeKey(state.Nodes, "", name)
	node, _, _ := state.DecodeNode(key, n.seen[key]) // unreadable: it has none
	return node.Labels[corev1.LabelTopologyZone]
}

// zonesOfVoters counts the voters that a node knows by their zones, and the other members.
func (n *Node) zonesOfVoters() (voting, others map[string]int) {
	voting, others = map[string]int{}, map[string]int{}
	for _, m := range n.w.nodes {
		if n.seesVoter(m.name) {
			voting[n.zoneOf(m.name)]++
		} else {
			others[n.zoneOf(m.name)]++
		}
	}
	return voting, others
}

func (n *Node) seesVoter(name string) bool {
	return slices.ContainsFunc(n.core.View().Quorum.Voters, func(v core.VoterView) bool { return v.Name == name })
}

// crowdZone gives one zone a majority of the voters, and the members without a vote the third zone, unless a move is due already.
func (el *electorate) crowdZone(n *Node) {
	if el.moveIsDue(n) {
		return
	}
	turn, voters, seen := el.rng.IntN(len(simZones)), len(n.core.View().Quorum.Voters), 0
	for _, m := range el.w.nodes {
		at := 2
		if n.seesVoter(m.name) {
			at, seen = min(seen/(voters/2+1), 1), seen+1
		}
		n.setZone(m.name, simZones[(turn+at)%len(simZones)])
	}
}

// moveIsDue reports whether a zone has a majority of the voters that another choice of them would avoid.
func (el *electorate) moveIsDue(n *Node) bool {
	voting, others := n.zonesOfVoters()
	size, possible, crowded := len(n.core.View().Quorum.Voters), 0, false
	for _, zone := range simZones {
		possible += min(voting[zone]+others[zone], size/2)
		crowded = crowded || voting[zone] > size/2
	}
	return crowded && possible >= size && voting[""] == 0
}

func (el *electorate) judgeZones() {
	if n := el.w.nodes[0]; el.moveIsDue(n) {
		voting, others := n.zonesOfVoters()
		el.w.violate("eventually: the voters are in the zones %v, and other members in %v", voting, others)
	}
}
