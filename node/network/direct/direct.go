// Package direct connects the network processes of two hosts by TLS, with one client on a connection at a time. That is faster than the
// way through both daemons, and outlives them. Peers know each other by their keys alone, so no clock has to be right.
//
// A connection that has ended in good order is kept for the next client, which saves a handshake. Multiplexing would save all of
// them, but one lost packet, or TCP's back-off after a partition, would stall every stream.
package direct

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"holon/node/internal/lib/pinned"
	"holon/node/network"
	"holon/node/network/listen"
)

// protocol is what is spoken inside: a request of package trunk, then the client's bytes. An older node closes the connection
// after that, which the greeting of a spare one finds out at once.
const protocol = "holon/service/1"

// Bounds.
const (
	connsMax    = 16384       // from all peers at once; who serves them shares fewer out, so this is seldom reached
	dialTimeout = time.Second // leaves a client time for the other way
)

// alive finds out within half a minute that a peer's machine is gone.
var alive = net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 5 * time.Second, Count: 3}

// Host is one end of such connections. Make it with Listen.
type Host struct {
	identity tls.Certificate
	listener net.Listener
	peers    atomic.Pointer[map[string]*peer]

	running sync.WaitGroup
	ctx     context.Context
	stop    context.CancelFunc
	taking  context.Context // ends when it takes no more clients
	refuse  context.CancelFunc
}

// peer is a node with one key at one address.
type peer struct {
	key      [32]byte
	address  string
	open     atomic.Bool // the last connection to it was made
	checking atomic.Bool
	member   context.Context // ends when its key is no member's any more, and its connections with it
	dismiss  context.CancelFunc
	spares   spares
}

// Listen hands each connection of a peer to serve, in a goroutine of its own.
func Listen(port uint16, seed [32]byte, serve func(context.Context, net.Conn)) (*Host, error) {
	identity, err := pinned.Certificate(seed)
	if err != nil {
		return nil, err
	}
	config := listen.Beside
	config.KeepAliveConfig = alive
	l, err := listen.TCP(context.Background(), config, fmt.Sprint(":", port))
	if err != nil {
		return nil, fmt.Errorf("cannot listen on TCP port %d (--tunnel-port): %w", port, listen.Reason(err))
	}
	h := &Host{identity: identity, listener: l}
	h.peers.Store(&map[string]*peer{})
	h.ctx, h.stop = context.WithCancel(context.Background())
	h.taking, h.refuse = context.WithCancel(h.ctx)
	h.running.Go(func() { h.accept(serve) })
	return h, nil
}

// Follow replaces the peers, and tries those again that did not answer: no client waits for a port that a firewall closes.
// It is called by one goroutine at a time.
func (h *Host) Follow(peers []network.Peer) {
	before, next := *h.peers.Load(), map[string]*peer{}
	for _, told := range peers {
		p := &peer{key: told.Keys.TLS, address: told.Endpoint().String()}
		switch was := before[told.Node]; {
		case was == nil || was.key != p.key:
			p.member, p.dismiss = context.WithCancel(h.ctx)
		case was.address != p.address:
			p.member, p.dismiss = was.member, was.dismiss
		default:
			p = was
		}
		next[told.Node] = p
		if told.Address.IsValid() && !p.open.Load() && !p.checking.Swap(true) {
			h.running.Go(func() {
				defer p.checking.Store(false)
				if c, err := h.dial(p.member, p); err == nil {
					_ = c.Close()
				}
			})
		}
	}
	h.peers.Store(&next)
	for name, was := range before {
		if next[name] == nil || next[name].key != was.key {
			was.dismiss()
		}
	}
}

// Answers reports whether the last connection to a node was made.
func (h *Host) Answers(node string) bool {
	p := (*h.peers.Load())[node]
	return p != nil && p.open.Load()
}

// Dial connects to the network process of a node.
func (h *Host) Dial(ctx context.Context, node string) (net.Conn, error) {
	p := (*h.peers.Load())[node]
	if p == nil {
		return nil, fmt.Errorf("%s is not in the pod network", node)
	}
	l, spare := p.spares.take()
	if !spare {
		var err error
		if l, err = h.dial(ctx, p); err != nil {
			return nil, err
		}
	}
	return &turn{Conn: l.Conn, reuse: func() { p.spares.keep(p.member, l) }}, nil
}

func (h *Host) dial(ctx context.Context, p *peer) (line, error) {
	dialer := tls.Dialer{
		NetDialer: &net.Dialer{Timeout: dialTimeout, KeepAliveConfig: alive},
		Config:    pinned.Config(protocol, h.identity, func(key [32]byte) bool { return key == p.key }),
	}
	began := time.Now()
	c, err := dialer.DialContext(ctx, "tcp", p.address)
	if p.open.Store(err == nil); err != nil {
		return line{}, err
	}
	return line{c.(*tls.Conn), time.Since(began)}, nil
}

func (h *Host) accept(serve func(context.Context, net.Conn)) {
	pinned.Accept(h.listener, connsMax, &h.running, func(raw net.Conn, shaken func()) {
		c, from, err := h.admit(raw)
		if shaken(); err != nil {
			return
		}
		defer context.AfterFunc(from.member, func() { _ = reset(c) })()
		for err == nil {
			t := &turn{Conn: c, reuse: func() {}}
			if serve(from.member, t); t.end() {
				return
			}
			err = awaitTurn(h.taking, c)
		}
	})
}

// admit finds out which peer calls.
func (h *Host) admit(raw net.Conn) (c *tls.Conn, from *peer, err error) {
	c = tls.Server(raw, pinned.Config(protocol, h.identity, func(key [32]byte) bool {
		for _, p := range *h.peers.Load() {
			if p.key == key {
				from = p
			}
		}
		return from != nil
	}))
	ctx, cancel := context.WithTimeout(h.ctx, pinned.HandshakeTimeout)
	defer cancel()
	err = c.HandshakeContext(ctx)
	return c, from, err
}

// Drain takes no more connections, and waits for those of peers until ctx ends.
func (h *Host) Drain(ctx context.Context) {
	_ = h.listener.Close()
	h.refuse()
	defer h.stop()
	defer context.AfterFunc(ctx, h.stop)()
	h.running.Wait()
}

// Close ends the connections of peers at once.
func (h *Host) Close() {
	h.stop()
	h.Drain(h.ctx)
}
