package core

import (
	"slices"
	"time"

	"holon/p2p"
)

func (m *members) reachable(peer p2p.PeerID) bool {
	b := m.byPeer[peer]
	return b != nil && b.live
}

// reachablePeers lists the live others, sorted.
func (m *members) reachablePeers() []p2p.PeerID {
	var peers []p2p.PeerID
	for peer, b := range m.byPeer {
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
func (m *members) speaks(peer p2p.PeerID) bool {
	return m.reachable(peer) || m.connected[peer] && m.known(peer)
}

// partners lists those who speak, sorted.
func (m *members) partners() []p2p.PeerID {
	var peers []p2p.PeerID
	for peer := range m.byPeer {
		if m.speaks(peer) {
			peers = append(peers, peer)
		}
	}
	for peer := range m.connected { // a newcomer has no record of them
		if m.byPeer[peer] == nil && m.speaks(peer) {
			peers = append(peers, peer)
		}
	}
	slices.Sort(peers)
	return peers
}

// connectedPeers lists the members that a frame gets to without help, sorted.
func (m *members) connectedPeers() []p2p.PeerID {
	var peers []p2p.PeerID
	for peer := range m.connected {
		if m.known(peer) {
			peers = append(peers, peer)
		}
	}
	slices.Sort(peers)
	return peers
}

// address says how frames for all get to them. Whoever is connected with
// everybody needs nobody to pass his words on: that costs a frame per peer, where
// gossip costs each peer several. Gossip carries them as well while somebody is
// there whom only others reach, and alone where there are too many to connect.
func (m *members) address(frames [][]byte) []Envelope {
	if len(frames) == 0 {
		return nil
	}
	direct, relayed := m.connectedPeers(), false
	if len(direct) > p2p.PeersDialledMax {
		direct, relayed = nil, true
	}
	for peer, b := range m.byPeer {
		relayed = relayed || b.live && !m.connected[peer]
	}
	var sent []Envelope
	for _, frame := range frames {
		for _, peer := range direct {
			sent = append(sent, Envelope{To: peer, Frame: frame})
		}
		if relayed {
			sent = append(sent, Envelope{Frame: frame})
		}
	}
	return sent
}

// size is about how many members there are, in reach or not.
func (c *Core) size() int { return len(c.counted.peers) + len(c.counted.waiting) }

// spaced stretches a pause that keeps members from telling everybody the same thing, or too much. What that
// costs grows with the number of pairs, and a standby that loses patience with a busy scheduler makes it busier.
// Clusters of up to 14 keep the pause as it is.
func (c *Core) spaced(pause time.Duration) time.Duration {
	const pairsPerStep, stepsMax = 100, 50
	return pause * time.Duration(min(max(c.size()*c.size()/pairsPerStep, 1), stepsMax))
}

// bootGrace is longer where a booting node has more members to connect to.
func (c *Core) bootGrace() time.Duration {
	const membersPerStep = 25
	return c.cfg.BootGrace * time.Duration(1+c.size()/membersPerStep)
}

// heartbeat is the pause between repetitions of an unchanged status. It grows with the cluster, so that an idle node's traffic
// does not, up to the five minutes of a kubelet.
func (c *Core) heartbeat() time.Duration {
	const membersPerStep, longest = 10, 5 * time.Minute
	return min(statusAgain*time.Duration(1+c.size()/membersPerStep), longest)
}
