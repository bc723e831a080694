package join

import (
	"encoding/binary"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// What the kernel knows of a TCP connection.

// DeadAfter is how long a machine may leave a connection without an answer.
const DeadAfter = 30 * time.Second

const watchEvery = 2 * time.Second

// aliveWithin finds a dead machine out for a connection on which nothing is on its way.
func aliveWithin(patience time.Duration) net.KeepAliveConfig {
	return net.KeepAliveConfig{Enable: true, Idle: patience / 2, Interval: patience / 6, Count: 3}
}

// socketOf is the TCP connection beneath some layers; nil: there is none.
func socketOf(c net.Conn) *net.TCPConn {
	for {
		layer, layered := c.(interface{ NetConn() net.Conn })
		if !layered {
			socket, _ := c.(*net.TCPConn)
			return socket
		}
		c = layer.NetConn()
	}
}

// infoOf is nil if the connection is closed, or no TCP.
func infoOf(c net.Conn) (info *unix.TCPInfo) {
	if socket := socketOf(c); socket != nil {
		if raw, err := socket.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { info, _ = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) })
		}
	}
	return info
}

func keepAlive(c net.Conn) {
	if socket := socketOf(c); socket != nil {
		_ = socket.SetKeepAliveConfig(aliveWithin(DeadAfter))
	}
}

// wasReset is for a connection that this side has not closed for writing.
func wasReset(c net.Conn) bool {
	info := infoOf(c)
	return info != nil && info.State == unix.BPF_TCP_CLOSE
}

// gotFIN reports whether the other side has closed its half of a socket that has been read to its end.
// TCP_INQ counts a FIN as one byte still to be read, also after a reset. Linux has it since 4.18.
func gotFIN(socket *net.TCPConn) (fin, known bool) {
	const countBytes = 4
	raw, err := socket.SyscallConn()
	if err != nil {
		return false, false
	}
	_ = raw.Control(func(fd uintptr) {
		if unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_INQ, 1) != nil {
			return
		}
		control := make([]byte, unix.CmsgSpace(countBytes))
		_, size, _, _, err := unix.Recvmsg(int(fd), make([]byte, 1), control, unix.MSG_PEEK|unix.MSG_DONTWAIT)
		known = err == nil && size == len(control)
		fin = known && binary.NativeEndian.Uint32(control[unix.CmsgLen(0):]) > 0
	})
	return fin, known
}

// unsent reports whether the other side has yet to acknowledge something.
func unsent(c net.Conn) bool {
	info := infoOf(c)
	return info != nil && info.State != unix.BPF_TCP_CLOSE && (info.Unacked > 0 || info.Notsent_bytes > 0)
}

// Idle is how long no data has moved either way. Splicing leaves this process without a count of its own.
func Idle(c net.Conn) time.Duration {
	info := infoOf(c)
	if info == nil {
		return halfOpenMax
	}
	return time.Duration(min(info.Last_data_recv, info.Last_data_sent)) * time.Millisecond
}

// Watch breaks a connection off once the machine at its other end has been silent for too long. Keepalive does nothing while
// a request is on its way, and the kernel would repeat that for a quarter of an hour. TCP_USER_TIMEOUT would also end
// connections whose reader only takes its time.
//
// patience is asked again at each look.
func Watch(c net.Conn, patience func() time.Duration) {
	socket := socketOf(c)
	if socket == nil {
		return // the mesh knows when a peer is gone
	}
	var look func()
	var waits time.Duration
	look = func() {
		info := infoOf(c) // c may have handed its socket on
		if info == nil {
			return
		}
		if now := patience(); now != waits {
			waits = now
			_ = socket.SetKeepAliveConfig(aliveWithin(waits))
		}
		silent := time.Duration(min(info.Last_ack_recv, info.Last_data_recv)) * time.Millisecond
		// Probes of a closed window are rare, and one of them may just be on its way.
		if silent >= waits && (info.Retransmits > 0 || info.Probes > 1) {
			Abort(socket)
			return
		}
		time.AfterFunc(watchEvery, look)
	}
	time.AfterFunc(watchEvery, look)
}
