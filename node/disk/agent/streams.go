package agent

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"holon/node/disk"
	"holon/node/disk/agent/internal/stream"
	"holon/node/internal/lib/pinned"
)

const (
	connsMax    = 1024 + 4*disk.VolumesMax // beyond the handshakes, which strangers can use up
	dialTimeout = 2 * time.Second
	// A predecessor that has just been killed may have the port for a moment longer.
	listenTries = 50
	listenPause = 10 * time.Millisecond
)

// streams has the connections to the engines of other nodes.
type streams struct {
	identity atomic.Pointer[tls.Certificate]
	seed     [32]byte
	at       netip.Addr
	listener net.Listener
	running  sync.WaitGroup // until the process ends
}

// listen returns its port, which is the last one if there was any.
func (s *streams) listen(setup *Setup, last uint16, serve func(raw net.Conn, shaken func())) (port uint16, err error) {
	if s.identity.Load() == nil || s.seed != setup.Seed {
		identity, err := pinned.Certificate(setup.Seed)
		if err != nil {
			return 0, err
		}
		s.seed = setup.Seed
		s.identity.Store(&identity)
	}
	if s.listener != nil && s.at != setup.Listen {
		s.listener.Close()
		s.listener = nil
	}
	if s.listener == nil {
		l, err := listenAt(setup.Listen, last, setup.Port)
		if err != nil {
			return 0, err
		}
		s.listener, s.at = l, setup.Listen
		s.running.Go(func() { pinned.Accept(l, connsMax, &s.running, serve) })
	}
	return s.listener.Addr().(*net.TCPAddr).AddrPort().Port(), nil
}

func listenAt(at netip.Addr, last, wanted uint16) (net.Listener, error) {
	host := ""
	if at.IsValid() {
		host = at.String()
	}
	try := func(port uint16) (net.Listener, error) {
		var config net.ListenConfig
		config.SetMultipathTCP(false)
		return config.Listen(context.Background(), "tcp", net.JoinHostPort(host, strconv.Itoa(int(port))))
	}
	for n := 0; last != 0 && n < listenTries; n++ {
		if l, err := try(last); err == nil {
			return l, nil
		}
		time.Sleep(listenPause)
	}
	if l, err := try(wanted); err == nil {
		return l, nil
	}
	return try(0)
}

func (s *streams) config(known func([32]byte) bool) *tls.Config {
	config := pinned.Config(stream.Protocol, *s.identity.Load(), known)
	config.DynamicRecordSizingDisabled = true
	return config
}

// conn is closed without a last message, for which TLS would wait.
type conn struct{ *tls.Conn }

func (c conn) Close() error { return c.NetConn().Close() }

func (s *streams) dial(ctx context.Context, address string, key [32]byte) (net.Conn, error) {
	raw, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, pinned.HandshakeTimeout) // a second round trip, which a distant node needs time for
	defer cancel()
	c := conn{tls.Client(raw, s.config(func(shown [32]byte) bool { return shown == key }))}
	if err := c.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, err
	}
	return c, nil
}

func (s *server) serveStream(raw net.Conn, shaken func()) {
	var key [32]byte
	c := conn{tls.Server(raw, s.streams.config(func(shown [32]byte) bool {
		key = shown
		return s.saved.Load().knows(key)
	}))}
	_ = c.SetDeadline(time.Now().Add(pinned.HandshakeTimeout))
	err := c.Handshake()
	if shaken(); err != nil {
		return
	}
	name, err := stream.Asked(c)
	if err != nil {
		return
	}
	s.mu.Lock()
	v := s.volumes[name]
	s.mu.Unlock()
	if v == nil {
		stream.Refuse(c)
		return
	}
	v.Serve(c, key)
}
