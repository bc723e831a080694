package testnet

import (
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/p2p"
	"holon/runtime"
)

// returnsFeature: machines that were replaced come back.
var returnsFeature = feature{
	name:  "returns",
	needs: []string{"volumes"},
	tune:  func(h *history) { h.slowTo(250 * time.Millisecond) },
	rises: []string{"Returned"},
	join: func(w *World) role {
		w.returns.played = true
		return role{fault: w.returns.fault}
	},
}

// returns keeps the machines that were replaced under their names, and brings them back with all that they had. Each has
// the place of its successor in the network.
type returns struct {
	part
	formers []*Node
	doubled map[*Node]time.Duration // since when each runs pods though others are in reach
}

func (rt *returns) fault() {
	if rt.mayReplace() {
		rt.w.loseDisk(rt.anyNode())
	} else {
		rt.w.fault()
	}
}

// awayFor bounds how long it is off after its successor has joined.
const awayFor = 20 * time.Second

// setAside keeps a machine that is off, and gives its node a new one.
func (rt *returns) setAside(n *Node) {
	w := rt.w
	old := *n
	old.serial, old.former = len(w.nodes)+len(rt.formers), true
	old.copies, old.down = nil, ""
	old.host.SetDown(false) // whatever ailed its runtime is over when it is back
	w.reach.setAside(n.serial)
	w.sides.setAside(n.serial)
	w.engines.setAside(n, &old)
	rt.formers = append(rt.formers, &old)
	n.host = newHost(w, n.name)
	n.specs, n.stopped, n.running = map[runtime.RunID]runtime.Spec{}, map[runtime.RunID]bool{}, map[state.SlotID]bool{}
	w.did("%s is replaced by another machine", n.name)
}

// decideFor does what an owner does whose new machine is refused because the former one is
// back under the name: word of the new one was lost, with whoever had let it in.
func (rt *returns) decideFor(n, host *Node) {
	for _, old := range rt.formers {
		if old.up && old.name == n.name {
			host.ask(core.EvictMember{Member: string(old.peer)}, func(core.Ack) {})
		}
	}
}

// mayReplace: one machine after the other, while all is well, or soon nobody knows anybody.
func (rt *returns) mayReplace() bool {
	w := rt.w
	recent := slices.ContainsFunc(w.nodes, func(n *Node) bool { return w.now-n.burntAt < 2*awayFor && n.burntAt != 0 })
	return !recent && w.whole()
}

// whole reports whether all members are up and can talk.
func (w *World) whole() bool {
	return w.allUp() && len(w.net.mute) == 0 && !slices.ContainsFunc(w.net.side, func(side int) bool { return side != w.net.side[0] })
}

// bringBack boots former machines some time after their successors have joined.
func (rt *returns) bringBack(n *Node) {
	for _, old := range rt.formers {
		if old.name == n.name && !old.up && !old.returned {
			rt.w.after(time.Duration(rt.rng.Int64N(int64(awayFor))), func() { rt.comeBack(old) })
		}
	}
}

// comeBack boots a former machine, also after a crash, until it has parted.
func (rt *returns) comeBack(n *Node) {
	if n.up || n.parted {
		return
	}
	if !n.returned {
		n.returned = true
		rt.w.Counts.Returned++
	}
	n.start()
	rt.watchParting(n, n.boot)
}

// watchParting does what the shell does for a node that belongs to the cluster no more: it
// says goodbye once nothing runs, and ends.
func (rt *returns) watchParting(n *Node, boot int) {
	w := rt.w
	w.after(200*time.Millisecond, func() {
		if n.boot != boot || !n.up {
			return
		}
		if v := n.core.View(); !v.Evicted || v.Runs > 0 || v.Blind {
			rt.watchParting(n, boot)
			return
		}
		n.ask(core.Leave{}, func(core.Ack) {
			w.after(300*time.Millisecond, func() {
				w.did("the former %s ends", n.name)
				n.up, n.parted = false, true
				w.lan.powerOff(n) // a daemon that has left ends its network process
				n.boot++
				for _, other := range w.machines() {
					if other != n {
						w.net.cut(n, other)
					}
				}
			})
		})
	})
}

// hearsMax is how long a machine that was replaced may run pods where all can talk: until it
// has heard, and they have stopped.
const hearsMax = 10 * time.Second

func (rt *returns) auditFormer(n *Node, pods []runtime.Status) {
	w := rt.w
	switch {
	case !w.whole() || !rt.canLearn(n) || rt.hasNameBack(n) || !slices.ContainsFunc(pods, func(p runtime.Status) bool { return alive(&p) }):
		rt.doubled[n] = 0
	case rt.doubled[n] == 0:
		rt.doubled[n] = w.now
	case w.now-rt.doubled[n] > hearsMax:
		w.violate("anytime: %s was replaced, and still runs pods after %v with all others", n.name, w.now-rt.doubled[n])
	}
}

// hasNameBack reports whether the members have evicted the successor of a former machine, and count that machine instead.
func (rt *returns) hasNameBack(n *Node) bool {
	successor := rt.w.nodes[n.index]
	return slices.ContainsFunc(rt.w.nodes, func(other *Node) bool { return other.farewells[successor.peer] != nil && other.admits(n.peer) })
}

// canLearn reports whether somebody can tell a former machine that its name is another's: a member
// that it knows, and where enough are left of those who count to decide that. Whoever joined again
// meanwhile is a stranger to it.
func (rt *returns) canLearn(n *Node) bool {
	w := rt.w
	there := map[p2p.PeerID]bool{}
	for _, other := range w.machines() {
		there[other.peer] = other.up
	}
	return slices.ContainsFunc(w.nodes, func(other *Node) bool {
		if !other.up || !n.admits(other.peer) || !other.admits(n.peer) && other.farewells[n.peer] == nil {
			return false
		}
		counted, left := other.core.Counted(), 0
		for peer := range counted {
			if there[peer] {
				left++
			}
		}
		return 2*left > len(counted)
	})
}

// shadowed reports whether this node sees another machine that has its name now: pods of
// StatefulSets are that one's.
func (rt *returns) shadowed(n *Node) bool {
	return slices.ContainsFunc(n.core.View().Doubles, func(d core.Double) bool { return d.Peer == n.peer })
}

// machines are all that may be in the network.
func (w *World) machines() []*Node {
	if len(w.returns.formers) == 0 {
		return w.nodes
	}
	return slices.Concat(w.nodes, w.returns.formers)
}

// oneEach reports names that two machines bear once all is calm, and what the former one
// left running.
func (rt *returns) oneEach() {
	w := rt.w
	for _, old := range rt.formers {
		record := state.MakeKey(state.Members, "", string(old.peer))
		if !slices.ContainsFunc(w.nodes, func(n *Node) bool { return n.seen[record] != nil }) {
			continue // only a machine that has burnt knew of it, too: it is alone, and its owner sees that
		}
		if old.up && !rt.canLearn(old) {
			continue // so is one that knows nobody who is left (seed 1035 of kind returns)
		}
		if old.up {
			w.violate("eventually: %s runs on two machines: %s and its successor %s", old.name, old.peer, w.nodes[old.index].peer)
		}
		for _, p := range old.host.Statuses(w.now) {
			if alive(&p) {
				w.violate("eventually: %s/%s runs on the machine that was %s", p.Namespace, p.Name, old.name)
			}
		}
	}
}
