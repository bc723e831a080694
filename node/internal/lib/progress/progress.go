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
	case *net.TCPConn:
		if raw, err := c.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { // it fails on a closed one
				if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
					bytes = info.Bytes_acked + info.Bytes_received
				}
			})
		}
	}
	return bytes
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
