package libp2p

import (
	"cmp"
	"math"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
)

// pace is how eagerly a mesh connects. A small one tries everything at once and tells everybody all it
// knows. In a large one that is cubic work, which delays handshakes until they are tried again, over
// TCP and through relays too.
type pace struct {
	backoff  time.Duration // longest pause between two dials
	circuits int           // dialled at once
	asked    int           // neighbours that are asked at a time for missing members
	gossips  int           // expected number of GossipSub peers
	// chatty meshes have no throttle, pass on all address records unasked, and turn to relays at once.
	chatty bool
}

const smallMax = 12 // other members

var (
	smallPace = pace{
		backoff: time.Second, circuits: diallingMax, asked: math.MaxInt, gossips: math.MaxInt, chatty: true,
	}
	largePace = pace{backoff: 2 * time.Second, circuits: 4, asked: 2, gossips: 10}
)

func (m *Mesh) pace() *pace {
	if m.gate.size() <= m.cfg.tune.smallMax {
		return &smallPace
	}
	return &largePace
}

// busyMax is up to how many members the probes of a LAN keep most connections alive.
const busyMax = 32

// idleTimeout is as long as libp2p allows where keep-alives would be most of the packets.
func (m *Mesh) idleTimeout() time.Duration {
	const longest = 30 * time.Second
	if m.gate.size() > busyMax || m.cfg.SlowLinks {
		return longest
	}
	return idleTimeout
}

// rankAddrs orders the addresses of one dial. A large mesh gives QUIC longer before it tries TCP as well.
func (m *Mesh) rankAddrs(addrs []ma.Multiaddr) []network.AddrDelay {
	ranked := swarm.DefaultDialRanker(addrs)
	m.delayAdvertised(ranked)
	if m.pace().chatty {
		return ranked
	}
	m.mu.Lock()
	fallback := m.throttle.timeout() / 2
	m.mu.Unlock()
	for i, a := range ranked {
		if isTCP(a.Addr) && a.Delay > 0 {
			ranked[i].Delay += fallback
		}
	}
	return ranked
}

func isTCP(a ma.Multiaddr) bool {
	_, err := a.ValueForProtocol(ma.P_TCP)
	return err == nil
}

// gossipsWith picks a random graph for GossipSub, the same at both ends of a connection.
func (m *Mesh) gossipsWith(id peer.ID) bool {
	return rank(min(m.self, id), max(m.self, id))%uint64(max(m.gate.size(), 1)) < uint64(m.pace().gossips)
}

// throttle spaces the dials of a large mesh by how long handshakes take, as TCP spaces packets. At a fixed
// rate, overloaded nodes spend all their time on handshakes that time out. Failures teach it nothing, so
// dead members do not slow it down.
type throttle struct {
	handshake time.Duration // a moving average
	next      time.Time     // no dial starts before
}

const (
	handshakeAssumed = 250 * time.Millisecond
	patienceMin      = 100 * time.Millisecond
)

// patience is how long a dial holds up the next one.
func (t *throttle) patience() time.Duration {
	return min(max(4*cmp.Or(t.handshake, handshakeAssumed), patienceMin), dialPatient)
}

// timeout is that of a usual dial. QUIC has the first half to itself.
func (t *throttle) timeout() time.Duration { return min(dialQuick+4*t.patience(), dialPatient) }

// began hardly holds up a node that has no connection at all: behind NAT, it must find the one member that it can reach.
func (t *throttle) began(now time.Time, alone bool) {
	if t.next = now.Add(t.patience()); alone {
		t.next = now.Add(patienceMin)
	}
}

// succeeded leaves time for the streams and greetings that follow a handshake.
func (t *throttle) succeeded(now time.Time, took time.Duration) {
	t.handshake = (cmp.Or(t.handshake, took) + took) / 2
	t.next = now.Add(min(2*t.handshake, dialPatient))
}
