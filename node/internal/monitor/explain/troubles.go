package explain

import (
	"fmt"
	"time"

	"holon/crdt/state"
	"holon/node/core"
)

// ownTroubles is what the last view had of the troubles that only this node sees. The committer owns it.
type ownTroubles struct {
	clockOff time.Duration
	held     string
}

// noteTroubles has the node's status carry those.
func (x *Explainer) noteTroubles(v *core.View) {
	now := ownTroubles{clockOff: v.ClockOff}
	if was := x.troubles.clockOff; was != 0 && v.ClockOff != 0 && (v.ClockOff-was).Abs() <= time.Second+was.Abs()/10 {
		now.clockOff = was // each new figure would send the status again
	}
	if h := v.Held; h != nil {
		now.held = fmt.Sprintf("Peer %s says that %d of its %d objects were deleted while it was away. It keeps them, and accepts "+
			"nothing from that peer, until you confirm; the dropped objects are then set aside", h.Peer, h.Objects, h.Of)
	}
	if now == x.troubles {
		return
	}
	x.troubles = now
	var list []state.Trouble
	if now.held != "" {
		list = append(list, state.Trouble{Reason: "SyncHeld", Text: now.held})
	}
	if now.clockOff != 0 {
		way := "ahead of"
		if now.clockOff < 0 {
			way = "behind"
		}
		list = append(list, state.Trouble{Reason: "ClockWrong", Text: fmt.Sprintf("It is %v %s those of most members. CronJobs use the "+
			"time of the others, but times that it writes into objects and logs are wrong", now.clockOff.Abs(), way)})
	}
	x.cfg.Host.SetTroubles("view", list)
}
