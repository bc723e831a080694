package libp2p

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/transport"
	ma "github.com/multiformats/go-multiaddr"
)

// A circuit is two streams that a relay splices. Its ends treat it like a TCP connection: Noise,
// the gate, yamux. So the relay can neither read it nor pose as one of them.
// libp2p's circuit v2 is not used: its reservations and vouchers are meant for strangers, and it
// does not say who reaches whom.
const (
	hopProtocol  = protocol.ID("/holon/relay/hop/1")  // to the relay: the target's peer ID, then the circuit
	stopProtocol = protocol.ID("/holon/relay/stop/1") // from the relay to the target: the circuit

	circuitsMax        = 256 // through one relay
	circuitsPerPeerMax = 64  // of them from or to one member, whose connection has about 250 streams
	circuitTimeout     = 5 * time.Second
)

// dialCircuit connects to a member through a relay.
func (m *Mesh) dialCircuit(relay, target peer.ID) error {
	ctx, cancel := context.WithTimeout(m.ctx, circuitTimeout)
	defer cancel()
	s, err := m.openStream(ctx, relay, hopProtocol)
	if err != nil {
		return err
	}
	if _, err := s.Write([]byte(target)); err != nil {
		s.Reset()
		return err
	}
	return m.circuits.upgrade(ctx, s, target)
}

// serveHop is the relay. It dials nobody, and both legs are direct, so circuits cannot nest or loop.
func (m *Mesh) serveHop(in network.Stream) {
	defer in.Reset()
	source := m.remote(in.Conn().RemotePeer())
	if source == nil || isRelayed(in.Conn()) || !m.enter() {
		return
	}
	defer m.wg.Done()
	ctx, cancel := context.WithTimeout(m.ctx, circuitTimeout)
	defer cancel()
	inTime := context.AfterFunc(ctx, func() { in.Reset() })
	var id [peerIDSize]byte
	if _, err := io.ReadFull(in, id[:]); err != nil || !inTime() {
		return
	}
	target := m.remote(peer.ID(id[:]))
	if target == nil || !target.isDirect() || !m.countCircuit(source, target, +1) {
		return
	}
	defer m.countCircuit(source, target, -1)
	if out, err := m.openStream(ctx, target.id, stopProtocol); err == nil {
		splice(in, out)
	}
}

// countCircuit adds a circuit to those that this node relays, or takes one away; false if there is no room.
func (m *Mesh) countCircuit(a, b *remote, delta int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if delta > 0 && (m.spliced >= circuitsMax || max(a.spliced, b.spliced) >= circuitsPerPeerMax) {
		return false
	}
	m.spliced += delta
	a.spliced += delta
	b.spliced += delta
	return true
}

// splice copies both ways until either stream ends. The other end then learns of it at once.
func splice(a, b network.Stream) {
	pump := func(to, from network.Stream) {
		_, _ = io.Copy(to, from)
		a.Reset()
		b.Reset()
	}
	var back sync.WaitGroup
	back.Go(func() { pump(a, b) })
	pump(b, a)
	back.Wait()
}

// serveStop is the target.
func (m *Mesh) serveStop(s network.Stream) {
	if m.remote(s.Conn().RemotePeer()) == nil || isRelayed(s.Conn()) || !m.enter() {
		s.Reset()
		return
	}
	defer m.wg.Done()
	ctx, cancel := context.WithTimeout(m.ctx, circuitTimeout)
	defer cancel()
	if err := m.circuits.upgrade(ctx, s, ""); err != nil {
		m.log.Debug("refused a relayed connection", "relay", s.Conn().RemotePeer(), "error", err)
	}
}

// circuitAddr is the address of both ends of every circuit.
var circuitAddr = ma.StringCast("/p2p-circuit")

func isRelayed(c network.Conn) bool {
	return len(c.RemoteMultiaddr()) == 1 && c.RemoteMultiaddr().Equal(circuitAddr)
}

// dialledHere says whether this node began a connection. To the swarm all circuits are inbound.
func dialledHere(c network.Conn) bool {
	return c.Stat().Direction == network.DirOutbound || c.Stat().Extra[circuitDirection{}] == network.DirOutbound
}

type circuitDirection struct{}

// circuit is a stream in the form of a raw connection.
type circuit struct{ network.Stream }

func (c circuit) Close() error                { return c.Reset() }
func (circuit) LocalAddr() net.Addr           { return &net.IPAddr{} }
func (circuit) RemoteAddr() net.Addr          { return &net.IPAddr{} }
func (circuit) LocalMultiaddr() ma.Multiaddr  { return circuitAddr }
func (circuit) RemoteMultiaddr() ma.Multiaddr { return circuitAddr }

func (c circuit) Stat() network.ConnStats {
	return network.ConnStats{Stats: network.Stats{Extra: map[any]any{circuitDirection{}: c.Stream.Stat().Direction}}}
}

// circuitTransport hands circuits to the swarm, and is its own listener. Those that this node dials
// come in by Accept too: the swarm merges all dials to a peer and remembers their failures, so
// a direct dial that hangs would hold up a change of relay.
type circuitTransport struct {
	end      *endpoint
	upgraded chan transport.CapableConn
	closed   <-chan struct{}
	close    func()
}

func newCircuitTransport(e *endpoint) (*circuitTransport, error) {
	closed := make(chan struct{})
	t := &circuitTransport{end: e, upgraded: make(chan transport.CapableConn), closed: closed, close: sync.OnceFunc(func() { close(closed) })}
	if err := e.net.AddTransport(t); err != nil {
		return nil, err
	}
	return t, e.net.AddListenAddr(circuitAddr)
}

// upgrade makes a connection of a stream, or resets it. Whoever dials says which peer has to answer.
func (t *circuitTransport) upgrade(ctx context.Context, s network.Stream, want peer.ID) error {
	direction := s.Stat().Direction
	scope, err := t.end.rcmgr.OpenConnection(direction, false, circuitAddr)
	if err != nil {
		s.Reset()
		return err
	}
	c, err := t.end.upgrader.Upgrade(ctx, t, circuit{s}, direction, want, scope)
	if err != nil {
		return err
	}
	select {
	case t.upgraded <- c:
		return nil
	case <-t.closed:
		return errors.Join(transport.ErrListenerClosed, c.Close())
	}
}

func (t *circuitTransport) Accept() (transport.CapableConn, error) {
	select {
	case c := <-t.upgraded:
		return c, nil
	case <-t.closed:
		return nil, transport.ErrListenerClosed
	}
}

func (t *circuitTransport) Close() error                                    { t.close(); return nil }
func (t *circuitTransport) Listen(ma.Multiaddr) (transport.Listener, error) { return t, nil }

func (*circuitTransport) Addr() net.Addr            { return &net.IPAddr{} }
func (*circuitTransport) Multiaddr() ma.Multiaddr   { return circuitAddr }
func (*circuitTransport) Protocols() []int          { return []int{ma.P_CIRCUIT} }
func (*circuitTransport) Proxy() bool               { return true } // so new streams prefer a direct connection
func (*circuitTransport) CanDial(ma.Multiaddr) bool { return false }

func (*circuitTransport) Dial(context.Context, ma.Multiaddr, peer.ID) (transport.CapableConn, error) {
	return nil, errors.ErrUnsupported
}
