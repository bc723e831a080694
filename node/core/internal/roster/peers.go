package roster

import (
	"slices"
	"time"

	"holon/crdt"
	"holon/node/core/internal/step"
	"holon/node/core/replica"
	"holon/p2p"
)

func (ro *Roster) reachable(peer p2p.PeerID) bool {
	b := ro.byPeer[peer]
	return b != nil && b.live
}

// reachablePeers lists the live others, sorted.
func (ro *Roster) reachablePeers() []p2p.PeerID {
	var peers []p2p.PeerID
	for peer, b := range ro.byPeer {
		if b.live {
			peers = append(peers, peer)
		}
	}
	slices.Sort(peers)
	return peers
}

// speaks reports whether a peer answers, as far as is known: it is live or at least
// connected. A newcomer has no record of anybody, so to it nobody is live, and its
// first pull must not end with one lost frame (seed 1566 of the histories).
func (ro *Roster) speaks(peer p2p.PeerID) bool {
	return ro.reachable(peer) || ro.connected[peer] && ro.Known(peer)
}

// partners lists those who speak, sorted.
func (ro *Roster) partners() []p2p.PeerID {
	var peers []p2p.PeerID
	for peer := range ro.byPeer {
		if ro.speaks(peer) {
			peers = append(peers, peer)
		}
	}
	for peer := range ro.connected { // a newcomer has no record of them
		if ro.byPeer[peer] == nil && ro.speaks(peer) {
			peers = append(peers, peer)
		}
	}
	slices.Sort(peers)
	return peers
}

// connectedPeers lists the members that a frame gets to without help, sorted.
func (ro *Roster) connectedPeers() []p2p.PeerID {
	var peers []p2p.PeerID
	for peer := range ro.connected {
		if ro.Known(peer) {
			peers = append(peers, peer)
		}
	}
	slices.Sort(peers)
	return peers
}

// Address says how frames for everybody reach them. A node that is connected to all needs no
// relay: that costs one frame per peer, where gossip costs each peer several. Gossip carries them
// as well while some member is reachable only through others, and alone in a cluster too large to connect.
func (ro *Roster) Address(frames [][]byte) []step.Envelope {
	if len(frames) == 0 {
		return nil
	}
	direct, relayed := ro.connectedPeers(), false
	if len(direct) > p2p.PeersDialledMax {
		direct, relayed = nil, true
	}
	for peer, b := range ro.byPeer {
		relayed = relayed || b.live && !ro.connected[peer]
	}
	var sent []step.Envelope
	for _, frame := range frames {
		for _, peer := range direct {
			sent = append(sent, step.Envelope{To: peer, Frame: frame})
		}
		if relayed {
			sent = append(sent, step.Envelope{Frame: frame})
		}
	}
	return sent
}

// Size is about how many members there are, in reach or not.
func (ro *Roster) Size() int { return len(ro.counted.peers) + len(ro.counted.waiting) }

// Sparing reports whether this node's profile is for links that are slow, and whose bytes cost money.
func (ro *Roster) Sparing() bool { return ro.cfg.Swim.Sparing }

// Spaced stretches a pause that keeps members from telling everybody the same thing, or too much. What that
// costs grows with the number of pairs, and a standby that loses patience with a busy scheduler makes it busier.
// Clusters of up to 14 keep the pause as it is.
func (ro *Roster) Spaced(pause time.Duration) time.Duration {
	const pairsPerStep, stepsMax = 100, 50
	return pause * time.Duration(min(max(ro.Size()*ro.Size()/pairsPerStep, 1), stepsMax))
}

// BootGrace is longer where a booting node has more members to connect to.
func (ro *Roster) BootGrace() time.Duration {
	const membersPerStep = 25
	return ro.cfg.BootGrace * time.Duration(1+ro.Size()/membersPerStep)
}

// Neighbours answers the replica's questions about the members.
func (ro *Roster) Neighbours() replica.Peers { return neighbours{ro} }

type neighbours struct{ ro *Roster }

func (n neighbours) Speaks(peer p2p.PeerID) bool { return n.ro.speaks(peer) }
func (n neighbours) Partners() []p2p.PeerID      { return n.ro.partners() }
func (n neighbours) InReach() []p2p.PeerID       { return n.ro.reachablePeers() }
func (n neighbours) Alone() bool                 { return n.ro.Alone() }
func (n neighbours) Turn() int                   { return n.ro.Turn() }
func (n neighbours) Status() (epoch, seq uint64) {
	return n.ro.Statuses.own.Epoch, n.ro.Statuses.own.Seq
}

func (n neighbours) Keepers() (peers []p2p.PeerID) {
	for name, b := range n.ro.byName {
		if name != n.ro.env.Node && !b.Left {
			peers = append(peers, b.peer)
		}
	}
	return peers
}

func (n neighbours) Gone(peer p2p.PeerID) bool {
	b := n.ro.byPeer[peer]
	return b == nil || b.gone() || n.ro.byName[b.Name] != b
}

func (n neighbours) Admitted(peer p2p.PeerID) crdt.Dot {
	if b := n.ro.byPeer[peer]; b != nil {
		return b.Admitted
	}
	return crdt.Dot{}
}
