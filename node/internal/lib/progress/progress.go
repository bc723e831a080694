// Package progress tells whether a connection moves. A write to a TCP socket returns once the kernel has the bytes, which on a
// thin link may be a minute before the peer has, so a deadline that follows only reads and writes would end a healthy transfer.
package progress

import (
	"net"

	"golang.org/x/sys/unix"
)

// Least is how many bytes must have moved within a deadline for it to be put off. Keep-alives and pings are less.
const Least = 4 << 10

// Counter is a connection that counts for itself.
type Counter interface{ Moved() uint64 }

// Moved counts the bytes that a connection has received, and those that its peer has acknowledged. It looks beneath TLS.
// It is 0 if that cannot be told.
func Moved(conn any) (bytes uint64) {
	switch c := conn.(type) {
	case Counter:
		return c.Moved()
	case interface{ NetConn() net.Conn }:
		return Moved(c.NetConn())
	}
	info := tcpInfo(conn)
	return info.Bytes_acked + info.Bytes_received
}

// BacksOff reports whether TCP has sent the same data again and again in vain. It doubles its pause each time, so it may take as
// long again to notice that a link is back.
func BacksOff(conn any) bool {
	if c, wraps := conn.(interface{ NetConn() net.Conn }); wraps {
		return BacksOff(c.NetConn())
	}
	info := tcpInfo(conn)
	return info.Retransmits >= 2 || info.Probes >= 2 // the latter while the host has no route to send it by
}

// tcpInfo is zero for a connection that is closed, or of another protocol.
func tcpInfo(conn any) (info unix.TCPInfo) {
	c, isTCP := conn.(*net.TCPConn)
	if !isTCP {
		return info
	}
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			if read, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
				info = *read
			}
		})
	}
	return info
}

// Watch remembers how far a connection had come.
type Watch struct {
	conn any
	at   uint64
}

// Of begins to watch a connection.
func Of(conn any) Watch { return Watch{conn, Moved(conn)} }

// Advanced reports whether Least bytes have moved since the last call, or since Of.
func (w *Watch) Advanced() bool {
	before := w.at
	w.at = Moved(w.conn)
	if w.at < before { // a Counter has gone on to another connection
		before = 0
	}
	return w.at >= before+Least
}
