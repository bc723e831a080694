package testnet

import (
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/p2p"
	"holon/testnet/check"
)

// sides judge that only one side of a split moves homes, whatever it counts, admits
// or evicts.
type sides struct {
	w     *World
	moves []move
}

// move is when a node gave a slot another home, and whom it heard then.
type move struct {
	at   time.Duration
	node *Node
	side []bool
}

// auditMove judges a home that this node has moved.
func (s *sides) auditMove(n *Node, key state.Key, before, after *crdt.Record) {
	w := s.w
	side, counted := w.reach.side(n), n.core.Counted()
	reached := map[p2p.PeerID]bool{}
	for _, other := range w.machines() {
		for _, peer := range []p2p.PeerID{other.peer, other.was} {
			if side[other.serial] && counted[peer] {
				reached[peer] = true
			}
		}
	}
	for _, bad := range check.HomeMoves(n.name, key, before, after, len(reached), len(counted)) {
		if !s.backToData(n, key, before, after) {
			w.violate("%s; it believes in%s", bad, n.beliefs())
		}
	}
	w.sides.moved(n, side)
}

// backToData reports whether a slot that was evicted from where its data is, and has had no home
// since, gets that node again. Nobody else may have it, so no majority is needed.
func (s *sides) backToData(n *Node, key state.Key, before, after *crdt.Record) bool {
	old, _, err := state.DecodeSlot(key, before)
	now, _, err2 := state.DecodeSlot(key, after)
	if err != nil || err2 != nil || old.Home.Node != "" {
		return false
	}
	w, err := n.workload(now.Owner)
	if err != nil || w == nil {
		return false
	}
	return slices.ContainsFunc(w.Claims(w.Template, now.ID.Index), func(use state.ClaimUse) bool {
		claim, err := state.DecodeClaim(use.Claim, n.newest[use.Claim])
		return err == nil && claim != nil && claim.Node == now.Home.Node
	})
}

func (s *sides) moved(n *Node, side []bool) {
	for _, earlier := range s.moves {
		if disjoint(earlier.side, side) && !s.w.reach.heardOf(n, earlier.side, earlier.at) {
			s.w.violate("anytime: %s moves a home while nobody of those is in reach among whom %s moved one %v ago", n.name, earlier.node.name, s.w.now-earlier.at)
		}
	}
	if last := len(s.moves) - 1; last >= 0 && s.moves[last].node == n && slices.Equal(s.moves[last].side, side) {
		s.moves[last].at = s.w.now
		return
	}
	s.moves = append(s.moves, move{s.w.now, n, side})
}

// setAside does with the sides what reach does with the machines.
func (s *sides) setAside(serial int) {
	for i := range s.moves {
		side := &s.moves[i].side
		*side = append(slices.Clone(*side), (*side)[serial])
		(*side)[serial] = false
	}
}

func disjoint(a, b []bool) bool {
	for i := range a {
		if a[i] && b[i] {
			return false
		}
	}
	return true
}

// countAlike reports nodes that count others than those who belong to the cluster, once
// all is quiet. Where everybody who counted has burnt, and those who are left were let in by
// some of them and had heard nothing else yet, nobody can say any more who counted: that
// cluster stays without a majority (seed 6747 of the histories).
func (s *sides) countAlike() {
	if !slices.ContainsFunc(s.w.nodes, func(n *Node) bool { return n.up && len(n.core.Counted()) > 0 }) {
		s.w.Counts.Orphaned++
		return
	}
	want := map[p2p.PeerID]bool{}
	for _, n := range s.w.nodes {
		want[n.peer] = true
	}
	for _, n := range s.w.nodes {
		if !n.up {
			continue
		}
		if counted := n.core.Counted(); !maps.Equal(counted, want) {
			s.w.violate("eventually: %s counts %v, and those who belong are %v", n.name, slices.Sorted(maps.Keys(counted)), slices.Sorted(maps.Keys(want)))
		}
	}
}
