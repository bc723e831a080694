package libp2p

import (
	"errors"
	"net"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// quic-go finds the largest packet that a path carries, and never lowers that (its issue 3955). After a router has changed to a
// tunnel, only small frames would get through, and the peer would seem well. So packets stay small from the start.
const (
	// dialPacketBytes fills the smallest MTU that IPv6 allows, 1280, which is also that of common VPNs.
	dialPacketBytes = 1280 - 40 - 8
	// acceptPacketBytes is what quic-go begins with. libp2p has no option for the connections that it accepts.
	acceptPacketBytes = 1280
)

// narrowConn is a socket on which packets do not grow beyond acceptPacketBytes. They are fragmented where even that is too much.
type narrowConn struct {
	*net.UDPConn
	fragments sync.Once
}

func listenNarrow(network string, at *net.UDPAddr) (net.PacketConn, error) {
	conn, err := net.ListenUDP(network, at)
	if err != nil {
		return nil, err
	}
	return &narrowConn{UDPConn: conn}, nil
}

// WriteMsgUDP is how quic-go sends everything.
func (c *narrowConn) WriteMsgUDP(b, oob []byte, to *net.UDPAddr) (n, oobn int, err error) {
	c.fragments.Do(c.allowFragments) // only now, since quic-go forbids them when it takes the socket
	if len(b) > acceptPacketBytes && !isBatch(oob) {
		return len(b), len(oob), nil // a probe for a larger size, which is to get lost
	}
	n, oobn, err = c.UDPConn.WriteMsgUDP(b, oob, to)
	if (errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EMSGSIZE)) && isBatch(oob) {
		// The kernel does not fragment the packets of a batch. This is the error after which quic-go sends them one by one.
		err = os.NewSyscallError("sendmsg", unix.EIO)
	}
	return n, oobn, err
}

func (c *narrowConn) allowFragments() {
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // one of the two is for the other family, and fails
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MTU_DISCOVER, unix.IP_PMTUDISC_DONT)
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IPV6, unix.IPV6_MTU_DISCOVER, unix.IPV6_PMTUDISC_WANT)
		})
	}
}

// isBatch reports whether control messages ask the kernel to cut a write into several packets.
func isBatch(oob []byte) bool {
	for len(oob) >= unix.SizeofCmsghdr {
		header, _, rest, err := unix.ParseOneSocketControlMessage(oob)
		if err != nil || header.Level == unix.IPPROTO_UDP && header.Type == unix.UDP_SEGMENT {
			return err == nil
		}
		oob = rest
	}
	return false
}
