package ingress

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

// podConn is a connection of the shortcut.
type podConn struct {
	conn net.Conn
	to   backend
	in   *bufio.Reader
	out  *bufio.Writer

	spelled      speller
	opened, used time.Time
	headerBytes  int           // read of this answer
	eachPiece    time.Duration // for a piece of its body to come; 0: the header is being read
}

func newPodConn(conn net.Conn, to backend) *podConn {
	c := &podConn{conn: conn, to: to, out: bufio.NewWriter(conn), opened: time.Now()}
	c.in = bufio.NewReader(c)
	return c
}

func (c *podConn) expectHeader(within time.Duration) {
	c.headerBytes, c.eachPiece = 0, 0
	c.spelled.expect()
	_ = c.conn.SetDeadline(time.Now().Add(within))
}

func (c *podConn) expectBody(eachPiece time.Duration) { c.eachPiece = eachPiece }

func (c *podConn) heard() bool { return c.headerBytes > 0 }

func (c *podConn) close() { _ = c.conn.Close() }

func (c *podConn) Read(b []byte) (int, error) {
	if c.eachPiece > 0 {
		_ = c.conn.SetReadDeadline(time.Now().Add(c.eachPiece))
		return c.conn.Read(b)
	}
	if c.headerBytes >= podHeaderMax {
		return 0, fmt.Errorf("the pod's header has more than %d bytes", podHeaderMax)
	}
	n, err := c.conn.Read(b)
	c.headerBytes += n
	c.spelled.see(b[:n])
	return n, err
}

// quiet reports whether the pod has sent nothing since its last answer. Stray bytes would pass for the next client's.
func (c *podConn) quiet() bool {
	return c.in.Buffered() == 0 && silent(c.conn)
}

func silent(c net.Conn) bool {
	socket, ok := c.(syscall.Conn)
	if !ok { // TLS hands over what it has decrypted before it looks at its deadline, and leaves the rest in its socket
		_ = c.SetReadDeadline(time.Unix(1, 0))
		_, err := c.Read(make([]byte, 1))
		layer, layered := c.(interface{ NetConn() net.Conn })
		return os.IsTimeout(err) && (!layered || silent(layer.NetConn()))
	}
	raw, err := socket.SyscallConn()
	if err == nil {
		_ = raw.Control(func(fd uintptr) { _, err = syscall.Read(int(fd), make([]byte, 1)) })
	}
	return errors.Is(err, syscall.EAGAIN)
}

// sweepEvery is how often connections are closed that have been idle for podIdle.
const sweepEvery = time.Second / 2

// idleConns wait for the next request.
type idleConns struct {
	mu      sync.Mutex
	of      map[backend][]*podConn // the most recently used last
	count   int
	sweeper *time.Timer // nil: none is due
	closed  bool
}

// take returns nil if there is none.
func (p *idleConns) take(to backend) *podConn {
	for {
		c := p.pop(to)
		if c == nil || c.quiet() {
			return c
		}
		c.close()
	}
}

func (p *idleConns) pop(to backend) *podConn {
	p.mu.Lock()
	defer p.mu.Unlock()
	conns := p.of[to]
	if len(conns) == 0 {
		return nil
	}
	p.of[to], p.count = conns[:len(conns)-1], p.count-1
	return conns[len(conns)-1]
}

func (p *idleConns) put(c *podConn) {
	if c.used = time.Now(); c.used.Sub(c.opened) >= podRenew || !p.push(c) {
		c.close()
	}
}

func (p *idleConns) push(c *podConn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || p.count == podIdleMax || len(p.of[c.to]) == podIdleEach {
		return false
	}
	if p.sweeper == nil {
		p.of, p.sweeper = map[backend][]*podConn{}, time.AfterFunc(sweepEvery, p.sweep)
	}
	p.of[c.to], p.count = append(p.of[c.to], c), p.count+1
	return true
}

func (p *idleConns) sweep() {
	for _, c := range p.expired() {
		c.close() // may wait for a trunk, so not under the lock
	}
}

func (p *idleConns) expired() (old []*podConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for to, conns := range p.of {
		if fresh := slices.IndexFunc(conns, func(c *podConn) bool { return !p.closed && time.Since(c.used) < podIdle }); fresh >= 0 {
			old, p.of[to] = append(old, conns[:fresh]...), conns[fresh:]
		} else {
			old = append(old, conns...)
			delete(p.of, to)
		}
	}
	if p.count -= len(old); p.count > 0 {
		p.sweeper.Reset(sweepEvery)
	} else if p.sweeper != nil {
		p.sweeper.Stop()
		p.sweeper = nil
	}
	return old
}

func (p *idleConns) close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.sweep()
}
