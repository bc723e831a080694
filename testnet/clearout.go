package testnet

import (
	"fmt"
	"time"

	"holon/crdt/state"
)

// clearOutFeature: so much is deleted while a node is off that it asks before it follows. Mixed histories get there only once in
// a hundred. It is played only when asked for.
var clearOutFeature = feature{
	name: "clear-out",
	join: func(w *World) role { return role{await: w.basics.clearOut} },
}

func (bs *basics) clearOut() {
	const objects = 40
	w := bs.w
	user, absent := w.nodes[0], w.nodes[len(w.nodes)-1]
	for i := range objects {
		bs.putConfigMap(user, fmt.Sprint("old", i))
	}
	w.Run(5 * time.Second)
	w.crash(absent, false)
	for i := range objects {
		user.remove(state.MakeKey(state.ConfigMaps, "default", fmt.Sprint("old", i)))
	}
	w.Run(time.Minute)
	absent.start()
	w.Run(w.faults.pace.calm)
}
