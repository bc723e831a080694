package testnet

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
)

// What clients ask of a node, in histories and in staged tests alike.

// mutate asks for a write.
func (n *Node) mutate(op core.Mutate) { n.write(op.Key, op, func(*crdt.Record) {}) }

// write asks for a write to a key and enters it in the ledger when it is
// acknowledged; then judges what readers here are shown.
func (n *Node) write(key state.Key, op core.Op, then func(shown *crdt.Record)) {
	boot := n.boot
	n.ask(op, func(ack core.Ack) {
		if ack.Err != nil {
			n.w.Counts.Refused++
			return
		}
		n.w.Counts.Acked++
		if n.boot != boot {
			return
		}
		rec := n.seen[key]
		if n.w.cfg.Bug == AckFirst {
			rec = n.disk.record(key)
		}
		if rec != nil {
			n.w.ledger.Acked(n.name, key, rec)
		}
		if n.disk.written(key) == nil {
			n.w.violate("anytime: %s acknowledged %s before it was on its disk", n.name, key)
		}
		then(rec)
	})
}

// put creates or changes an object: new registers over those that the client saw.
func (n *Node) put(key state.Key, values map[string]any) {
	n.putAs(state.DerivedUID("sim", fmt.Sprint(n.w.names.Uint64())), key, values)
}

func (n *Node) putAs(uid crdt.UID, key state.Key, values map[string]any) {
	next, err := state.Builtin().Of(key).Flatten(values)
	if err != nil {
		n.w.violate("world: %v", err)
		return
	}
	op := core.Mutate{Key: key, New: next, Create: true, NewUID: uid}
	if rec := n.seen[key]; rec.Live() != nil {
		live := rec.Live()
		op.Create, op.UID, op.Old = false, live.UID, map[string][]byte{}
		for path, r := range live.Registers {
			if r.Value != nil {
				op.Old[path] = r.Value
			}
		}
		op.New = maps.Clone(op.Old)
		maps.Copy(op.New, next)
	}
	n.mutate(op)
}

func (n *Node) remove(key state.Key) {
	if r := key.Resource(); r == state.Claims || r == state.Snapshots {
		n.w.deletions.forget(crdt.Join(n.newest[key], nil))
	}
	if live := n.seen[key].Live(); live != nil {
		n.mutate(core.Mutate{Key: key, UID: live.UID, Delete: true})
	}
}

func (n *Node) cordon(name string, on bool) {
	key := state.MakeKey(state.Nodes, "", name)
	if n.seen[key].Live() != nil {
		n.put(key, map[string]any{"spec": map[string]any{"unschedulable": on}})
	}
}

// knowsDrained reports whether a client of this node knows of one that is drained. Two at
// once leave no room in a world this small.
func (n *Node) knowsDrained() bool {
	return slices.ContainsFunc(n.w.nodes, func(other *Node) bool {
		key := state.MakeKey(state.Nodes, "", other.name)
		node, _, _ := state.DecodeNode(key, n.seen[key])
		return node.Drain || len(node.Taints) > 0
	})
}

// drainOf asks by the node's record that what runs there runs elsewhere; cordon(name,
// false) ends it.
func (n *Node) drainOf(name string) {
	key := state.MakeKey(state.Nodes, "", name)
	if n.seen[key].Live() != nil {
		n.w.Counts.RecordDrains++
		n.put(key, map[string]any{
			"metadata": map[string]any{"annotations": map[string]any{state.DrainAnnotation: "true"}},
			"spec":     map[string]any{"unschedulable": true},
		})
	}
}

// taint gives a node taints, as "<key>:<effect>", in place of those that it has.
func (n *Node) taint(name string, taints ...string) {
	key := state.MakeKey(state.Nodes, "", name)
	if n.seen[key].Live() == nil {
		return
	}
	list := []any{}
	for _, t := range taints {
		key, effect, _ := strings.Cut(t, ":")
		list = append(list, map[string]any{"key": key, "effect": effect})
	}
	n.put(key, map[string]any{"spec": map[string]any{"taints": list}})
}

// drain asks that the slots of this node move away, or may stay.
func (n *Node) drain(on bool) {
	if on {
		n.w.Counts.Drains++
	}
	n.drains = on
	n.ask(core.Drain{On: on}, func(core.Ack) {})
}
