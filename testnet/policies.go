package testnet

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core"
)

// policiesFeature: workloads say how they want to be treated, nodes expel pods, and people evict and rebalance.
var policiesFeature = feature{
	name:  "policies",
	tune:  func(h *history) { h.slowTo(250 * time.Millisecond) },
	rises: []string{"Taints", "Halts", "Evictions", "Rebalanced"},
	join: func(w *World) role {
		w.policies.played = true
		return role{operate: w.policies.operate, often: 2, tend: w.policies.tend}
	},
}

// policies are the clients that do so, and the rules about delays and halts.
type policies struct{ part }

// tend takes the taints away if there are claims: a pod that is expelled from the node with its data runs nowhere.
// It also rebalances, for which a storm hardly ever leaves both a need and a majority.
func (po *policies) tend() {
	if n := po.w.randomLive(po.rng); n != nil {
		po.rebalance(n)
	}
	for _, n := range po.w.nodes {
		if n.up && po.w.volumes.inUse() {
			n.taint(n.name)
		}
	}
}

func (po *policies) operate(n *Node) {
	switch k := po.rng.IntN(11); {
	case k < 2:
		po.putClass(n, fmt.Sprintf("p%d", po.rng.IntN(3)))
	case k < 6:
		po.putBudget(n, fmt.Sprintf("d%d", po.rng.IntN(4)))
	case k < 10:
		po.shift(n)
	default:
		po.retaint(n, po.anyNode().name)
	}
}

// draw draws what a Deployment says of trouble.
func (po *policies) draw() map[string]any {
	notes := map[string]any{}
	for _, name := range []string{"stand-in-delay", "handback", "lost-after", "stop-when-alone"} {
		if po.rng.IntN(2) == 0 {
			notes["holon.dev/"+name] = fmt.Sprintf("%dms", 1000+po.rng.IntN(5000))
		}
	}
	return notes
}

// retaint has a random node expel who does not tolerate it, or not any more.
func (po *policies) retaint(n *Node, name string) {
	if po.rng.IntN(3) == 0 && !n.knowsDrained() {
		po.w.Counts.Taints++
		n.taint(name, "sim:NoExecute")
	} else {
		n.taint(name)
	}
}

// shift evicts a pod, rebalances, or asks what would be if.
func (po *policies) shift(n *Node) {
	switch po.rng.IntN(4) {
	case 0:
		po.rebalance(n)
	case 1:
		n.ask(core.WhatIf{Lose: []string{po.anyNode().name}}, func(core.Ack) {})
	default:
		po.evictSlotPod(n)
	}
}

func (po *policies) rebalance(n *Node) {
	n.ask(core.Rebalance{Max: 3}, func(ack core.Ack) { po.w.Counts.Rebalanced += len(ack.Moves) })
}

// evictSlotPod evicts a pod from where this node believes that it belongs.
func (po *policies) evictSlotPod(n *Node) {
	for _, key := range slices.Sorted(maps.Keys(n.seen)) {
		if key.Resource() != state.Slots || po.rng.IntN(3) != 0 {
			continue
		}
		if s, ok, err := state.DecodeSlot(key, n.seen[key]); ok && err == nil {
			n.ask(core.Evict{Slot: s.ID, Node: s.Home.Node}, func(ack core.Ack) {
				if ack.Err == nil {
					po.w.Counts.Evictions++
				}
			})
			return
		}
	}
}

func (po *policies) putClass(n *Node, name string) {
	n.put(state.MakeKey(state.PriorityClasses, "", name), map[string]any{"value": int64(po.rng.IntN(2000) - 1000), "globalDefault": po.rng.IntN(4) == 0})
}

func (po *policies) putBudget(n *Node, app string) {
	n.put(state.MakeKey(state.Budgets, "default", app), map[string]any{"spec": map[string]any{
		"maxUnavailable": int64(po.rng.IntN(3)), "selector": map[string]any{"matchLabels": map[string]any{"app": app}},
	}})
}

// auditDelay judges a stand-in that this node has named: not before the home has been
// out of its reach for as long as the workload puts up with it.
func (po *policies) auditDelay(n *Node, s *state.Slot) {
	w := po.w
	wl, err := n.workload(s.Owner)
	if err != nil || wl == nil || !po.storms() {
		return
	}
	for _, m := range n.core.View().Members {
		if m.Name == s.Home.Node && m.State == "unreachable" && w.now-m.Since < wl.UnreachableDelay && !n.drains {
			key := state.MakeKey(state.Nodes, "", m.Name)
			if home, _, _ := state.DecodeNode(key, n.newest[key]); !home.Drain {
				w.violate("anytime: %s lets %s stand in for %s after %v of %v", n.name, s.StandIn.Node, s.ID, w.now-m.Since, wl.UnreachableDelay)
			}
		}
	}
}

// halts reports whether this node may stop a run of a slot that is at home: as it is
// alone, or as its record expels the workload.
func (po *policies) halts(n *Node, s *state.Slot) bool {
	wl, err := n.workload(s.Owner)
	if err != nil || wl == nil {
		return false
	}
	if wl.StopWhenAlone > 0 && !n.core.View().Majority {
		po.w.Counts.Halts++
		return true
	}
	key := state.MakeKey(state.Nodes, "", n.name)
	node, _, _ := state.DecodeNode(key, n.newest[key])
	return len(node.Taints) > 0
}
