package libp2p

import (
	"bufio"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"holon/p2p"
)

// A stream or a connection is given up when nothing moves on it, however long a frame takes.
const (
	// stallTimeout is how long a peer may take nothing before it gets a new stream. Over TCP that shows only every 128 KiB.
	stallTimeout = time.Minute
	// backlogTimeout is yamux's limit for a write and for a ping, which both wait behind all that the kernel holds.
	// It is watchedConn that finds a dead peer.
	backlogTimeout = 5 * time.Minute
	// tcpMessageMax is what has to cross a TCP connection before any of it can be read: 2 s at 64 kbit/s.
	tcpMessageMax = 16 << 10
)

// patientWriter fails only when a stream has taken nothing for stallTimeout.
type patientWriter struct {
	s interface {
		io.Writer
		SetWriteDeadline(time.Time) error
	}
}

func (w patientWriter) Write(p []byte) (done int, err error) {
	for {
		if err := w.s.SetWriteDeadline(time.Now().Add(stallTimeout)); err != nil {
			return done, err
		}
		n, err := w.s.Write(p[done:])
		done += n
		if late, is := errors.AsType[net.Error](err); n == 0 || !is || !late.Timeout() {
			return done, err
		}
	}
}

// arrivals reads the messages of a frame stream, and tells of the progress of those that take long.
type arrivals struct {
	stream io.Reader
	in     *bufio.Reader
	tell   func()
	told   time.Time // or when the message began; zero between messages
}

func newArrivals(stream io.Reader, tell func()) *arrivals {
	a := &arrivals{stream: stream, tell: tell}
	a.in = bufio.NewReaderSize(a, 16<<10)
	return a
}

func (a *arrivals) next(c *codec) (kind byte, body []byte, err error) {
	a.told = time.Time{}
	if _, err := a.in.Peek(1); err != nil {
		return 0, nil, err
	}
	a.told = time.Now()
	return c.readMessage(a.in)
}

func (a *arrivals) Read(p []byte) (int, error) {
	n, err := a.stream.Read(p)
	if n > 0 && !a.told.IsZero() && time.Since(a.told) >= p2p.ReceivingEvery {
		a.told = time.Now()
		a.tell()
	}
	return n, err
}

// watchedMuxer has its connections end when the peer is silent, as those of QUIC do.
type watchedMuxer struct {
	network.Multiplexer
	silence time.Duration
}

func (m watchedMuxer) NewConn(c net.Conn, isServer bool, scope network.PeerScope) (network.MuxedConn, error) {
	return m.Multiplexer.NewConn(watchedConn{c, m.silence}, isServer, scope)
}

// watchedConn fails a read when nothing has come for a time, not even the answer to a keep-alive.
type watchedConn struct {
	net.Conn
	silence time.Duration
}

func (c watchedConn) Read(p []byte) (int, error) {
	_ = c.SetReadDeadline(time.Now().Add(c.silence)) // on a closed connection, the read tells why
	n, err := c.Conn.Read(p)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.Close() // yamux may be waiting for a write to end before it does
	}
	return n, err
}
