package testnet

import (
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/p2p"
	"holon/runtime"
	"holon/runtime/runtimetest"
)

// A machine that was replaced under its name, and comes back with all that it had. It has
// the place of its successor in the network.

// awayFor bounds how long it is off after its successor has joined.
const awayFor = 20 * time.Second

// setAside keeps a machine that is off, and gives its node a new one.
func (w *World) setAside(n *Node) {
	old := *n
	old.serial, old.former = len(w.nodes)+len(w.formers), true
	old.copies, old.down = nil, ""
	old.host.SetDown(false) // whatever ailed its runtime is over when it is back
	w.reach.setAside(n.serial)
	w.sides.setAside(n.serial)
	w.formers = append(w.formers, &old)
	n.host = newHost(w, n.name)
	n.specs, n.stopped, n.running = map[runtime.RunID]runtime.Spec{}, map[runtime.RunID]bool{}, map[state.SlotID]bool{}
	n.sets, n.courses = map[state.SlotID]bool{}, map[runtime.RunID]*course{}
	w.did("%s is replaced by another machine", n.name)
}

func newHost(w *World, name string) *runtimetest.Host {
	startDelay := 300 * time.Millisecond
	if w.cfg.Votes { // guards have to see the instant of a start, and delay the order instead
		startDelay = 0
	}
	return runtimetest.NewHost(runtimetest.HostConfig{
		Node: name, StartDelay: startDelay, RemoveDelay: 50 * time.Millisecond, Program: w.program,
		OnHost: w.cfg.Moves, InTurn: w.cfg.Services && w.cfg.Bug != ReuseIPs,
	})
}

// decideFor does what an owner does whose new machine is refused because the former one is
// back under the name: word of the new one was lost, with whoever had let it in.
func (w *World) decideFor(n, host *Node) {
	for _, old := range w.formers {
		if old.up && old.name == n.name {
			host.ask(core.EvictMember{Member: string(old.peer)}, func(core.Ack) {})
		}
	}
}

// mayReplace: one machine after the other, while all is well, or soon nobody knows anybody.
func (w *World) mayReplace() bool {
	recent := slices.ContainsFunc(w.nodes, func(n *Node) bool { return w.now-n.burntAt < 2*awayFor && n.burntAt != 0 })
	return !recent && w.whole()
}

// whole reports whether all members are up and can talk.
func (w *World) whole() bool {
	return w.allUp() && len(w.net.mute) == 0 && !slices.ContainsFunc(w.net.side, func(side int) bool { return side != w.net.side[0] })
}

// bringBack boots former machines some time after their successors have joined.
func (w *World) bringBack(n *Node) {
	for _, old := range w.formers {
		if old.name == n.name && !old.up && !old.returned {
			w.after(time.Duration(w.rng.Int64N(int64(awayFor))), old.comeBack)
		}
	}
}

// comeBack boots a former machine, also after a crash, until it has parted.
func (n *Node) comeBack() {
	if n.up || n.parted {
		return
	}
	if !n.returned {
		n.returned = true
		n.w.Counts.Returned++
	}
	n.start()
	n.watchParting(n.boot)
}

// watchParting does what the shell does for a node that belongs to the cluster no more: it
// says goodbye once nothing runs, and ends.
func (n *Node) watchParting(boot int) {
	n.w.after(200*time.Millisecond, func() {
		if n.boot != boot || !n.up {
			return
		}
		if v := n.core.View(); !v.Evicted || v.Runs > 0 || v.Blind {
			n.watchParting(boot)
			return
		}
		n.ask(core.Leave{}, func(core.Ack) {
			n.w.after(300*time.Millisecond, func() {
				n.w.did("the former %s ends", n.name)
				n.up, n.parted = false, true
				n.boot++
				for _, other := range n.w.machines() {
					if other != n {
						n.w.net.cut(n, other)
					}
				}
			})
		})
	})
}

// hearsMax is how long a machine that was replaced may run pods where all can talk: until it
// has heard, and they have stopped.
const hearsMax = 10 * time.Second

func (n *Node) auditFormer(pods []runtime.Status) {
	w := n.w
	switch {
	case !w.whole() || !n.canLearn() || !slices.ContainsFunc(pods, func(p runtime.Status) bool { return alive(&p) }):
		n.doubled = 0
	case n.doubled == 0:
		n.doubled = w.now
	case w.now-n.doubled > hearsMax:
		w.violate("anytime: %s was replaced, and still runs pods after %v with all others", n.name, w.now-n.doubled)
	}
}

// canLearn reports whether somebody can tell a former machine that its name is another's: a member
// that it knows, and where enough are left of those who count to decide that. Whoever joined again
// meanwhile is a stranger to it.
func (n *Node) canLearn() bool {
	w := n.w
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
func (n *Node) shadowed() bool {
	return slices.ContainsFunc(n.core.View().Doubles, func(d core.Double) bool { return d.Peer == n.peer })
}

// machines are all that may be in the network.
func (w *World) machines() []*Node {
	if len(w.formers) == 0 {
		return w.nodes
	}
	return slices.Concat(w.nodes, w.formers)
}

// oneEach reports names that two machines bear once all is calm, and what the former one
// left running.
func (w *World) oneEach() {
	for _, old := range w.formers {
		record := state.MakeKey(state.Members, "", string(old.peer))
		if !slices.ContainsFunc(w.nodes, func(n *Node) bool { return n.seen[record] != nil }) {
			continue // only a machine that has burnt knew of it, too: it is alone, and its owner sees that
		}
		if old.up && !old.canLearn() {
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
