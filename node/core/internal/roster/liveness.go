package roster

import (
	"encoding/binary"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/frame"
	"holon/node/core/internal/step"
	"holon/p2p"
	"holon/p2p/swim"
)

// unsavedMax is how much the incarnation may have risen in the last boot without
// being saved.
const unsavedMax = 1000

// A node whose loop stood still for sleptMin, stopped or suspended, believes what
// it believed before, and reads what waited for it meanwhile. So a peer counts
// towards a majority only once it is heard sleptDrain after the end of that.
const (
	sleptMin   = 3 * time.Second
	sleptDrain = time.Second
)

// NoticeSleep takes the time of the Step before this one. It asks for the next one soon, so that having nothing to do is not taken for sleep.
func (ro *Roster) NoticeSleep(before step.Instant) {
	ro.env.Wake(ro.env.Now + sleptMin/2)
	if ro.env.Now-before >= sleptMin {
		ro.awake = ro.env.Now + sleptDrain
	}
}

// Awake is the instant from which frames count again after this node's last sleep.
func (ro *Roster) Awake() step.Instant { return ro.awake }

// Slow reports whether this node suspects that it is slow itself.
func (ro *Roster) Slow() bool { return ro.swim.Slow() }

// Unheard reports whether a single frame may change the majority: a live member has not been heard
// since this node slept, or this node is slow and counts only recent frames.
func (ro *Roster) Unheard() bool {
	if ro.swim.Slow() {
		return true
	}
	for _, m := range ro.byName {
		if m.live && m.word < ro.awake {
			return true
		}
	}
	return false
}

// askUnheard gets a word from the live members that do not count towards a majority for want of one. In a sparing cluster, two nodes can
// otherwise be silent to each other for minutes.
func (ro *Roster) askUnheard() {
	if !ro.Sparing() || ro.env.Now < max(ro.awake, ro.askedAt+ro.cfg.Swim.ProbeInterval) || !ro.Unheard() {
		return
	}
	ro.askedAt = ro.env.Now
	for _, peer := range ro.reachablePeers() {
		if b := ro.byPeer[peer]; b.state == swim.Alive && !ro.isThere(b) {
			ro.Statuses.ask(peer)
		}
	}
}

// ReceiveSwim takes a packet of a peer's failure detector.
func (ro *Roster) ReceiveSwim(from p2p.PeerID, packet []byte) {
	ro.note(from)
	ro.swimOutput(ro.swim.Receive(ro.env.Now, swim.ID(from), packet))
}

// Heard takes any other proof that a peer is alive.
func (ro *Roster) Heard(from p2p.PeerID) {
	ro.note(from)
	ro.swimOutput(ro.swim.Heard(ro.env.Now, swim.ID(from)))
}

// Receiving takes the news that a long frame of a peer is coming in. Its pings and acks wait behind that.
func (ro *Roster) Receiving(from p2p.PeerID) {
	ro.Heard(from)
	ro.swimOutput(ro.swim.Reassure(ro.env.Now, swim.ID(from)))
}

// note keeps when a peer spoke itself.
func (ro *Roster) note(from p2p.PeerID) {
	if b := ro.byPeer[from]; b != nil {
		b.word = ro.env.Now
	}
}

// PeerUp greets a peer: what we have, and how our pods are.
func (ro *Roster) PeerUp(peer p2p.PeerID) {
	ro.connected[peer] = true
	ro.Heard(peer)
	ro.env.Send(peer, ro.env.Records.Greeting())
	ro.Statuses.send(peer)
}

// PeerDown has a peer probed whose connection has closed.
func (ro *Roster) PeerDown(peer p2p.PeerID) {
	delete(ro.connected, peer)
	ro.swimOutput(ro.swim.Closed(ro.env.Now, swim.ID(peer)))
}

// AnnounceRestart asks the others to hold their stand-ins back for a while.
func (ro *Roster) AnnounceRestart(away time.Duration) {
	ro.swimOutput(ro.swim.Restarting(ro.env.Now, away))
}

func (ro *Roster) tickDetector() {
	out := ro.swim.Tick(ro.env.Now)
	ro.swimOutput(out)
	if out.Wake != swim.Never {
		ro.env.Wake(out.Wake)
	}
}

func (ro *Roster) swimOutput(out swim.Output) {
	for _, p := range out.Send {
		ro.env.SendEarly(p2p.PeerID(p.To), append([]byte{frame.Swim}, p.Payload...))
	}
	if out.Incarnation > ro.incarnation {
		ro.saveIncarnation(out.Incarnation)
	}
	for _, change := range out.Changes {
		ro.Observe(change)
	}
}

// Observe takes a verdict of the failure detector.
func (ro *Roster) Observe(change swim.Change) {
	b := ro.byPeer[p2p.PeerID(change.ID)]
	if b == nil {
		return
	}
	wasLive := b.live
	if change.Epoch != b.epoch {
		ro.Statuses.doubt(b.Name) // it has booted: what it said before means nothing now
	}
	b.live = change.To == swim.Alive || change.To == swim.Suspect
	if b.live && b.seen && b.state == swim.Unreachable {
		ro.cameBack(b)
	}
	b.state, b.epoch, b.restarting = change.To, change.Epoch, change.Restarting
	b.since = ro.env.Now
	ro.env.Journal.Note(step.ReachChanged)
	if b.live != wasLive {
		if len(ro.byPeer) > len(ro.byName) { // else no name is contested
			ro.renameMembers()
		}
		if b.live || change.To == swim.Unreachable {
			ro.reachChanged(b)
		}
	}
	switch {
	case b.live && !wasLive:
		b.seen = true
		ro.env.Info(state.MakeKey(state.Nodes, "", b.Name), "NodeReachable", "%s is reachable", b.Name)
		ro.Statuses.ask(b.peer)
		ro.Statuses.send(b.peer)
		ro.env.Send(b.peer, ro.env.Records.Greeting())
	case wasLive && !b.live:
		ro.Statuses.doubt(b.Name)
		ro.env.Warn(state.MakeKey(state.Nodes, "", b.Name), "NodeUnreachable", "%s is unreachable: %s", b.Name, change.Why)
	}
}

// Live reports whether a node is alive or suspect in this view; this node always is.
func (ro *Roster) Live(name string) bool {
	if name == ro.env.Node {
		return true
	}
	b := ro.byName[name]
	return b != nil && b.live && !b.Left
}

// LiveNodes lists the names of those who are there, sorted, this node included.
func (ro *Roster) LiveNodes() []string {
	names := []string{ro.env.Node}
	for name := range ro.byName {
		if name != ro.env.Node && ro.Live(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Turn is this node's place among those who are there, by name.
func (ro *Roster) Turn() (before int) {
	for name, b := range ro.byName {
		if name < ro.env.Node && b.live && !b.Left {
			before++
		}
	}
	return before
}

// TurnDelay is how long this node leaves a write to those before it.
func (ro *Roster) TurnDelay() time.Duration {
	return time.Duration(ro.Turn()) * ro.Spaced(ro.cfg.RankDelay)
}

// AllLive reports whether every member that has not left is there.
func (ro *Roster) AllLive() bool {
	for name, b := range ro.byName {
		if !b.Left && !ro.Live(name) {
			return false
		}
	}
	return true
}

// Settled reports whether this node has heard of every member since it booted,
// or has waited for long enough. Until then it plans nothing for others.
func (ro *Roster) Settled() bool {
	if ro.byPeer[ro.cfg.Peer] == nil {
		return false // its own record is missing, so most of the cluster's is
	}
	if ro.env.Now >= ro.env.Booted+ro.BootGrace() {
		return true
	}
	for name, b := range ro.byName {
		if name != ro.env.Node && !b.Left && !b.seen {
			return false
		}
	}
	return true
}

// saveIncarnation keeps the incarnation for the next boot, which starts beyond
// it. SWIM frames do not wait for it: a boot adds unsavedMax, so a few unsaved ones do
// no harm.
func (ro *Roster) saveIncarnation(n uint64) {
	ro.incarnation = n
	ro.env.Persist(diskSwim, binary.BigEndian.AppendUint64(nil, n))
}
