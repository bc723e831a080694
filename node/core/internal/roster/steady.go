package roster

import (
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// reachChanged is told of every member that comes, or goes without a word.
func (ro *Roster) reachChanged(b *member) {
	switch {
	case !ro.counted.peers[b.peer]:
	case b.live:
		ro.brake.Came(ro.env.Now, ro.cfg.BrakeCalm, b.peer)
	default:
		if n := ro.brake.Went(ro.env.Now, ro.cfg.BrakeCalm, 2*ro.cfg.Swim.SuspicionMax, b.peer, len(ro.counted.peers)); n > 0 {
			ro.env.Warn("", "HomesHeld", "%d of %d members disappeared at once: replicas do not move for good until membership has been stable "+
				"for %v; stand-ins run", n, len(ro.counted.peers), ro.cfg.BrakeCalm)
		}
	}
}

// HomesHeld reports whether no home may move, because many members vanished at once.
func (ro *Roster) HomesHeld() bool { return ro.brake.Held(ro.env.Now) }

// tickBrake has everything planned again when it is off.
func (ro *Roster) tickBrake() {
	switch k := &ro.brake; {
	case ro.HomesHeld():
		ro.env.Wake(k.Until)
	case k.Until != 0:
		k.Until = 0
		ro.env.Journal.Note(step.ReachChanged)
	}
}

// cameBack is told of a member that was out of reach. Where this node has lacked the
// majority meanwhile, it cannot tell that from having been away itself, and would
// prefer itself to all others.
func (ro *Roster) cameBack(b *member) {
	if ro.together == 0 || ro.together > b.since {
		return
	}
	if penalty := b.flaps.Back(ro.env.Now); penalty > 0 {
		ro.steadyAt = step.Sooner(ro.steadyAt, b.flaps.Until)
		ro.env.Warn(state.MakeKey(state.Nodes, "", b.Name), "NodeUnsteady", "%s keeps disconnecting, so it is the last choice for new pods "+
			"for %v", b.Name, penalty)
	}
}

// tickFlaps has everything planned again when a penalty is over.
func (ro *Roster) tickFlaps() {
	if ro.steadyAt != 0 && ro.env.Now >= ro.steadyAt {
		ro.steadyAt = 0
		ro.env.Journal.Note(step.ReachChanged)
		for _, b := range ro.byPeer {
			if ro.env.Now < b.flaps.Until {
				ro.steadyAt = step.Sooner(ro.steadyAt, b.flaps.Until)
			}
		}
	}
	if ro.steadyAt != 0 {
		ro.env.Wake(ro.steadyAt)
	}
}

// Unsteady reports whether a node flaps, and so is the last choice for new pods.
func (ro *Roster) Unsteady(name string) bool {
	b := ro.byName[name]
	return b != nil && ro.env.Now < b.flaps.Until
}
