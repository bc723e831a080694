package steer

import (
	"encoding/binary"
	"errors"
	"math"
	"net"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

// Packets is the socket of a route for UDP. It names the address that a client has called in an IPV6_PKTINFO, whatever the
// family, and needs the same with each answer.
type Packets struct {
	*net.UDPConn
	port     uint16
	onlyIPv4 bool // the kernel has no IPv6
	answers  *answers
}

// ReadMsgUDPAddrPort is that of net.UDPConn.
func (p *Packets) ReadMsgUDPAddrPort(b, oob []byte) (n, oobn, flags int, client netip.AddrPort, err error) {
	n, oobn, flags, client, err = p.UDPConn.ReadMsgUDPAddrPort(b, oob)
	if info := oob[min(oobn, unix.CmsgLen(0)):oobn]; p.onlyIPv4 && len(info) >= unix.SizeofInet4Pktinfo {
		called := netip.AddrFrom4([4]byte(info[unix.SizeofInet4Pktinfo-4:]))
		oobn = copy(oob, unix.PktInfo6(&unix.Inet6Pktinfo{Addr: called.As16()}))
	}
	return n, oobn, flags, client, err
}

const udpHeader = 8

// WriteMsgUDPAddrPort answers from the address and port that the client has called.
func (p *Packets) WriteMsgUDPAddrPort(b, oob []byte, client netip.AddrPort) (n, oobn int, err error) {
	if len(oob) < unix.CmsgLen(unix.SizeofInet6Pktinfo) {
		return 0, 0, errors.New("an answer names no address to come from")
	}
	if len(b) > math.MaxUint16-udpHeader {
		return 0, 0, unix.EMSGSIZE
	}
	from, to := netip.AddrFrom16([16]byte(oob[unix.CmsgLen(0):])).Unmap(), client.Addr().Unmap()
	socket, source := p.answers.ipv6, oob
	if to.Is4() && from.Is4() {
		socket, source = p.answers.ipv4, unix.PktInfo4(&unix.Inet4Pktinfo{Spec_dst: from.As4()})
	}
	whole := datagram(netip.AddrPortFrom(from, p.port), netip.AddrPortFrom(to, client.Port()), b)
	if _, _, err := socket.WriteMsgIP(whole, source, &net.IPAddr{IP: to.AsSlice(), Zone: to.Zone()}); err != nil {
		return 0, 0, err
	}
	return len(b), len(oob), nil
}

// datagram puts the header of UDP before a payload.
func datagram(from, to netip.AddrPort, payload []byte) []byte {
	be, length := binary.BigEndian, udpHeader+len(payload)
	whole := append(make([]byte, udpHeader, length), payload...)
	be.PutUint16(whole[0:], from.Port())
	be.PutUint16(whole[2:], to.Port())
	be.PutUint16(whole[4:], uint16(length))
	sum := uint64(unix.IPPROTO_UDP + length)
	for _, part := range [][]byte{from.Addr().AsSlice(), to.Addr().AsSlice(), whole} {
		for pair := range slices.Chunk(part, 2) {
			if sum += uint64(pair[0]) << 8; len(pair) == 2 {
				sum += uint64(pair[1])
			}
		}
	}
	// This is the checksum of RFC 1071, and never 0, which would mean that there is none.
	be.PutUint16(whole[6:], ^uint16(sum%math.MaxUint16))
	return whole
}

// answers are raw sockets, because a socket for UDP sends only from a port that it has taken from the host.
// The kernel still routes, fragments and tracks what they send.
type answers struct{ ipv4, ipv6 *net.IPConn }

// answersBuffer is large because all Services share it.
const answersBuffer = 4 << 20

func newAnswers(withIPv6 bool) (a *answers, err error) {
	a = &answers{}
	if a.ipv4, err = sendOnly("ip4:17"); err == nil && withIPv6 {
		a.ipv6, err = sendOnly("ip6:17")
	}
	if err != nil {
		a.close()
		return nil, err
	}
	return a, nil
}

func sendOnly(network string) (*net.IPConn, error) {
	c, err := net.ListenIP(network, nil)
	if err != nil {
		return nil, err
	}
	err = control(c, func(fd int) error {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, answersBuffer)
		dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}} // or it gets all UDP of the host
		return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll)
	})
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func (a *answers) close() {
	for _, c := range []*net.IPConn{a.ipv4, a.ipv6} {
		if c != nil {
			_ = c.Close()
		}
	}
}
