package testnet

import (
	"fmt"
	"maps"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
	"holon/testnet/check"
)

// settle answers one of the conflicts that this node knows, as `holon conflicts
// take` and `drop` do.
func (bs *basics) settle(n *Node) {
	w := bs.w
	type place struct {
		key state.Key
		state.Conflict
	}
	var open []place
	for _, key := range slices.Sorted(maps.Keys(n.seen)) {
		for _, c := range state.Builtin().Of(key).Conflicts(n.seen[key]) {
			open = append(open, place{key, c})
		}
	}
	if len(open) == 0 {
		return
	}
	p := open[bs.rng.IntN(len(open))]
	op, done := core.Settle{Key: p.key, Path: p.Path, Loser: core.KeepWinner}, &w.Counts.Drops
	if p.key.Resource() != state.Pods && bs.rng.IntN(2) == 0 { // a pod's spec may not be changed
		op.Loser, done = bs.rng.IntN(len(p.Losers)), &w.Counts.Takes
	}
	w.did("%s: settles %s of %s, loser %d", n.name, p.Field, p.key, op.Loser)
	n.write(op.Key, op, func(shown *crdt.Record) {
		*done++
		w.bad = append(w.bad, check.Settled(n.name, op.Key, op.Path, shown)...)
	})
}

// compact lets a new object take the place of one that users made, as `holon
// compact --recreate` does.
func (bs *basics) compact(n *Node) {
	w := bs.w
	var mine []state.Key
	for _, key := range slices.Sorted(maps.Keys(n.seen)) {
		r := key.Resource()
		if (state.IsWorkload(r) || r == state.ConfigMaps) && n.seen[key].Live() != nil {
			mine = append(mine, key)
		}
	}
	if len(mine) == 0 {
		return
	}
	key := mine[bs.rng.IntN(len(mine))]
	op := core.Compact{Key: key, Recreate: true, NewUID: state.DerivedUID("sim", fmt.Sprint(bs.rng.Uint64()))}
	before := n.newest[key]
	w.did("%s: compacts %s", n.name, key)
	n.write(key, op, func(shown *crdt.Record) {
		w.Counts.Compactions++
		w.bad = append(w.bad, check.Compacted(n.name, key, op.NewUID, before, shown)...)
	})
}
