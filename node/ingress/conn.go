package ingress

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
)

// clientConn is a client's connection as net/http gets it. TLS ends in here, so that the bytes of all requests can
// be counted before net/http has stored a whole header. net/http knows HTTP/2 by its preface.
type clientConn struct {
	net.Conn          // with TLS, if there is any
	socket   net.Conn // below that
	secure   bool
	bounds   *bounds
	client   netip.Prefix
	proxy    bool // it carries the requests of many clients
	cancel   context.CancelFunc

	spelled    speller
	unfinished atomic.Int64 // the cost of a header that is still coming
	inRequest  atomic.Bool  // of HTTP/1: what comes now is a body

	// For Read alone.
	greeted bool // the TLS handshake is over
	preface int  // bytes so far that are those of HTTP/2; -1: it is HTTP/1
	frames  frames

	// Guarded by the mutex of bounds.
	waiting, header seat
	requests        int
	closed          bool
}

// clients wraps the connections of a listener.
type clients struct {
	net.Listener
	server *Server
	tls    *tls.Config // nil: plain HTTP
}

func (l clients) Accept() (net.Conn, error) {
	socket, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	from := addressOf(socket.RemoteAddr().String())
	c := &clientConn{Conn: socket, socket: socket, bounds: &l.server.bounds, client: network64(from), proxy: l.server.trusts(from)}
	if c.secure = l.tls != nil; c.secure {
		c.Conn = tls.Server(handshakeMeter{socket, c}, l.tls)
	}
	return c, nil
}

type connKey struct{}

// begin is the ConnContext of an http.Server.
func begin(ctx context.Context, accepted net.Conn) context.Context {
	c := accepted.(*clientConn)
	ctx, c.cancel = context.WithCancel(context.WithValue(ctx, connKey{}, c))
	c.bounds.wait(c)
	return ctx
}

// changed is the ConnState of an http.Server.
func changed(accepted net.Conn, state http.ConnState) {
	if c, ok := accepted.(*clientConn); ok && state == http.StateIdle {
		c.spelled.expect()
		c.inRequest.Store(false)
	}
}

// handshakeMeter counts a TLS handshake like a header: it is stored until it is whole too.
type handshakeMeter struct {
	net.Conn
	of *clientConn
}

func (m handshakeMeter) Read(b []byte) (int, error) {
	n, err := m.Conn.Read(b)
	if !m.of.greeted {
		m.of.charge(m.of.unfinished.Load() + int64(n))
	}
	return n, err
}

const http2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

func (c *clientConn) Read(b []byte) (int, error) {
	if c.secure && !c.greeted {
		if err := c.handshake(); err != nil {
			return 0, err
		}
	}
	n, err := c.Conn.Read(b)
	got := b[:n]
	if rest := http2Preface[max(0, c.preface):]; c.preface >= 0 && rest != "" {
		if same := min(n, len(rest)); string(got[:same]) == rest[:same] {
			c.preface += same
		} else {
			c.preface = -1
		}
		if c.preface == len(http2Preface) {
			got = got[len(rest):]
		}
	}
	switch {
	case c.preface == len(http2Preface):
		c.charge(c.frames.see(got))
	case !c.inRequest.Load():
		c.spelled.see(got)
		c.charge(c.unfinished.Load() + int64(n+lineCost*bytes.Count(got, []byte("\n"))))
	}
	return n, err
}

func (c *clientConn) handshake() error {
	err := c.Conn.(*tls.Conn).Handshake()
	if plain := (tls.RecordHeaderError{}); errors.As(err, &plain) && plain.Conn != nil {
		_, _ = io.WriteString(c.socket, "HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain\r\n\r\nThis port speaks HTTPS.\n")
	}
	if err != nil {
		_ = c.socket.Close()
		return io.EOF // or net/http would try to answer
	}
	c.greeted = true
	c.charge(0)
	return nil
}

// charge sets the cost of the header that is coming. Usual ones are free, and take no lock.
func (c *clientConn) charge(cost int64) {
	if before := c.unfinished.Swap(cost); before != cost && max(before, cost) > headerFree {
		c.bounds.chargeHeader(c, int(max(0, cost-headerFree)))
	}
}

// heard says that a header of HTTP/1 is whole, and returns its names.
func (c *clientConn) heard() spelling {
	c.inRequest.Store(true)
	c.charge(0)
	return c.spelled.spelling()
}

func (c *clientConn) Close() error {
	c.bounds.forget(c)
	return c.Conn.Close()
}

func (c *clientConn) CloseWrite() error {
	if c.secure {
		return errors.Join(closeWrite(c.Conn), closeWrite(c.socket))
	}
	return closeWrite(c.socket)
}

func (c *clientConn) NetConn() net.Conn { return c.socket }

// Reset tells the client that something is missing, which an orderly end would hide.
func (c *clientConn) Reset() error {
	c.bounds.forget(c)
	reset(c.socket)
	return nil
}

// evict ends the connection and its requests without waiting for the client.
func (c *clientConn) evict() {
	c.cancel()
	_ = c.socket.Close()
}

// frames follows those of HTTP/2, to see a header that goes on over several of them.
type frames struct {
	head      [9]byte
	have      int // of the head
	left      int // of the payload
	continued bool
}

// see returns the cost of the header that is coming. A few compressed bytes can stand for the largest one.
func (f *frames) see(b []byte) int64 {
	const headers, continuation, endHeaders = 0x1, 0x9, 0x4
	for len(b) > 0 {
		if f.have < len(f.head) {
			n := copy(f.head[f.have:], b)
			f.have, f.left, b = f.have+n, int(f.head[0])<<16|int(f.head[1])<<8|int(f.head[2]), b[n:]
		}
		n := min(f.left, len(b))
		if f.left, b = f.left-n, b[n:]; f.have == len(f.head) && f.left == 0 {
			f.have, f.continued = 0, (f.head[3] == headers || f.head[3] == continuation) && f.head[4]&endHeaders == 0
		}
	}
	if f.continued {
		return 2 * headerMax
	}
	return 0
}
