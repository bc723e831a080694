package libp2p

import (
	"context"
	"crypto/rand"
	"io"
	"net/netip"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	manet "github.com/multiformats/go-multiaddr/net"

	"holon/p2p"
)

// A copy of a machine that runs beside it has its key, so both are one peer to everybody
// else: whichever booted last is spoken to, and the other hears nothing and keeps dialling.
// Only who is connected to both can tell. It asks over each connection for the life at the
// other end, a number drawn at each start, and when two answer it tells either where its
// double is. Nobody else needs to believe it: each speaks of itself.

// lifeProtocol: who is asked sends its life; who asked sends where another life of the same
// peer is, or nothing.
const lifeProtocol = protocol.ID("/holon/life/1")

const (
	lifeBytes    = 16
	livesEvery   = 10 * time.Second // between two looks at the connections to one peer
	livesTimeout = 5 * time.Second  // for a look
	connsMax     = 8                // to one peer that are looked at, the newest
	placeBytes   = 64               // where a double is: an IP address
)

type life [lifeBytes]byte

func newLife() (l life) {
	_, _ = rand.Read(l[:]) // never fails
	return l
}

// serveLife answers who asks, and passes on what it says.
func (m *Mesh) serveLife(s network.Stream) {
	defer s.Reset()
	if m.remote(s.Conn().RemotePeer()) == nil || !m.enter() {
		return
	}
	defer m.wg.Done()
	if err := s.SetDeadline(time.Now().Add(2 * livesTimeout)); err != nil {
		return
	}
	if _, err := s.Write(m.life[:]); err != nil {
		return
	}
	place, err := io.ReadAll(io.LimitReader(s, placeBytes))
	if err != nil || len(place) == 0 {
		return
	}
	at, err := netip.ParseAddr(string(place))
	if events, ok := m.events.(p2p.CloneEvents); ok && err == nil {
		events.Cloned(at.String())
	}
	_ = s.Close()
}

// lookForClones compares the lives behind several connections to one member.
func (m *Mesh) lookForClones() {
	for _, id := range m.end.net.Peers() {
		conns := m.directConns(id) // a circuit does not show where its other end is
		r := m.remote(id)
		if len(conns) < 2 || r == nil {
			continue
		}
		m.mu.Lock()
		if time.Since(r.livesAt) > livesEvery {
			r.livesAt = time.Now()
			m.spawnLocked(func() { m.compareLives(id, conns) })
		}
		m.mu.Unlock()
	}
}

// answer is a connection at whose other end somebody is alive.
type answer struct {
	s    network.Stream
	life life
}

func (m *Mesh) compareLives(id peer.ID, conns []network.Conn) {
	ctx, cancel := context.WithTimeout(m.ctx, livesTimeout)
	defer cancel()
	slices.SortFunc(conns, func(a, b network.Conn) int { return b.Stat().Opened.Compare(a.Stat().Opened) })
	var answers []answer
	for _, c := range conns[:min(len(conns), connsMax)] {
		a, err := askLife(ctx, c)
		if err != nil { // it is dead, or runs an older holon
			m.log.Debug("a peer did not say which process it is", "peer", id, "address", c.RemoteMultiaddr(), "error", err)
			continue
		}
		defer a.s.Reset()
		answers = append(answers, a)
	}
	for _, a := range answers {
		i := slices.IndexFunc(answers, func(b answer) bool { return b.life != a.life })
		if i < 0 {
			return
		}
		if err := a.tell(answers[i].s.Conn()); err != nil {
			m.log.Debug("cannot tell a peer that another node uses its identity", "peer", id, "error", err)
		}
	}
}

func askLife(ctx context.Context, c network.Conn) (a answer, err error) {
	if a.s, err = c.NewStream(ctx); err != nil {
		return a, err
	}
	err = negotiate(ctx, a.s, lifeProtocol)
	if deadline, ok := ctx.Deadline(); ok && err == nil {
		err = a.s.SetDeadline(deadline)
	}
	if err == nil {
		_, err = io.ReadFull(a.s, a.life[:])
	}
	if err != nil {
		a.s.Reset()
	}
	return a, err
}

// tell says where the double is, and waits until that is read: a stream that is reset takes
// with it what is still under way.
func (a answer) tell(double network.Conn) error {
	place, err := manet.ToIP(double.RemoteMultiaddr())
	if err != nil {
		return err
	}
	if _, err := a.s.Write([]byte(place.String())); err != nil {
		return err
	}
	if err := a.s.CloseWrite(); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, a.s)
	return err
}
