package direct

import (
	"crypto/tls"
	"net"
	"sync"
	"time"
)

// turn is one client's use of a TLS connection. Once released it does nothing, since the connection is then the next client's.
type turn struct {
	*tls.Conn
	reuse func() // takes the connection back

	mu               sync.Mutex
	closed, released bool
}

// Release is Close for a connection on which both sides have said all, and nothing is left to read.
func (t *turn) Release() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.closed && !t.released {
		t.released = true
		t.reuse()
	}
}

// end reports whether the connection is still this turn's, and keeps it so.
func (t *turn) end() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	return !t.released
}

func (t *turn) Close() error {
	if !t.end() {
		return nil
	}
	return t.Conn.Close()
}

// Reset ends a connection so that the other side does not take what it has for a whole answer.
func (t *turn) Reset() error {
	if !t.end() {
		return nil
	}
	return reset(t.Conn)
}

func reset(c *tls.Conn) error {
	if tcp, ok := c.NetConn().(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	return c.NetConn().Close()
}

// NetConn is nil after the release, so that those who watch the socket stop.
func (t *turn) NetConn() net.Conn {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.released {
		return nil
	}
	return t.Conn.NetConn()
}

func (t *turn) SetDeadline(at time.Time) error      { return t.set(t.Conn.SetDeadline, at) }
func (t *turn) SetReadDeadline(at time.Time) error  { return t.set(t.Conn.SetReadDeadline, at) }
func (t *turn) SetWriteDeadline(at time.Time) error { return t.set(t.Conn.SetWriteDeadline, at) }

func (t *turn) set(deadline func(time.Time) error, at time.Time) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.released {
		return net.ErrClosed
	}
	return deadline(at)
}
