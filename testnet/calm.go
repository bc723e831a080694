package testnet

import (
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core"
)

// calm ends every fault for good.
func (w *World) calm() {
	w.cfg.Loss, w.cfg.Duplicate, w.stormy = 0, 0, false
	w.net.heal()
	w.clocks.calm()
	for _, n := range w.nodes {
		w.members.clear(n)
	}
	for _, n := range w.nodes {
		if n.down != "" {
			n.setRuntime("")
		}
		if n.paused {
			n.resume()
		}
		if !n.up && !n.rejoining {
			n.start()
		}
	}
	w.Run(newsMax)
	w.members.letInStrangers()
	// Who lost its disk asks members in turn to let it in, and they may have to hear of
	// each other first (seed 5441 of the histories). What it left running is swept only
	// when it has been back for a while.
	for s := 0; s < backMax && !w.allUp(); s++ {
		w.Run(time.Second)
	}
	for _, old := range w.returns.formers {
		w.returns.comeBack(old)
	}
	w.Run(14 * time.Second)
	w.members.forgetTheGone()
	// What a user does after the storm: no node is left cordoned or drained.
	for _, n := range w.nodes {
		if n.up {
			n.putNodeObject()
		}
	}
	w.Run(2 * time.Second)
	for _, n := range w.nodes {
		if n.up {
			n.cordon(n.name, false)
			n.drain(false)
		}
	}
}

// newsMax is how long word of who belongs may take once all links work again.
const newsMax = 5 * time.Second

// backMax bounds how many seconds the calm waits for those who join again.
const backMax = 60

func (w *World) allUp() bool {
	return !slices.ContainsFunc(w.nodes, func(n *Node) bool { return !n.up })
}

func (n *Node) putNodeObject() {
	if n.seen[state.MakeKey(state.Nodes, "", n.name)].Live() == nil {
		n.ask(nodeObject(n), func(core.Ack) {})
	}
}
