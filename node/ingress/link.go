package ingress

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// A link is a connection of HTTP/1 to a pod, as net/http gets it.
type link struct {
	net.Conn
	spelled speller
	opened  time.Time
	used    bool // it has been given to a request

	checking atomic.Bool   // closeIfStray has interrupted Read
	clean    chan struct{} // Read's answer to that
	closing  sync.Once
	closed   chan struct{}
}

func newLink(c net.Conn) *link {
	return &link{Conn: c, opened: time.Now(), clean: make(chan struct{}, 1), closed: make(chan struct{})}
}

// take prepares the link for a request. If it closes the link instead, net/http sends a request without a body on another.
func (l *link) take(ctx context.Context, repeatable bool) {
	switch {
	case !l.used:
	case repeatable && time.Since(l.opened) >= podRenew: // pods.renew misses links that are always busy
		_ = l.Close()
	default:
		l.closeIfStray(ctx)
	}
	l.used = true
	l.spelled.expect()
}

// closeIfStray closes the link if the pod has sent anything since its last answer: that would pass for the answer
// to the next client. net/http also closes such a connection, but only if its reader gets there before the next
// request. So this interrupts the reader, which is in Read only when it has nothing buffered, and waits for it.
func (l *link) closeIfStray(ctx context.Context) {
	l.checking.Store(true)
	_ = l.SetReadDeadline(time.Unix(1, 0))
	select {
	case <-l.clean:
	case <-l.closed:
	case <-ctx.Done():
		_ = l.Close()
	}
}

var errStray = errors.New("the pod sent more than its answer, or closed the connection")

func (l *link) Read(b []byte) (int, error) {
	n, err := l.Conn.Read(b)
	for n == 0 && os.IsTimeout(err) && l.checking.Swap(false) {
		if !silent(l.Conn) {
			return 0, errStray
		}
		_ = l.SetReadDeadline(time.Time{})
		l.clean <- struct{}{}
		n, err = l.Conn.Read(b)
	}
	l.spelled.see(b[:n])
	return n, err
}

// silent reports whether c is open and has nothing to read. If not, a byte may be lost.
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

func (l *link) Close() error {
	defer l.closing.Do(func() { close(l.closed) })
	return l.Conn.Close()
}

func (l *link) CloseWrite() error { return closeWrite(l.Conn) }
func (l *link) NetConn() net.Conn { return l.Conn }
