package mdns

import (
	"errors"
	"net"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"
)

const (
	port = 5353
	hops = 255 // receivers may take any other as a sign that a packet is not from their link
)

var groups = [...]netip.Addr{netip.MustParseAddr("224.0.0.251"), netip.MustParseAddr("ff02::fb")}

// join opens a socket that sends to a group on one card, and hears only that group on that card.
//
// It is bound to the group's address, which Go's net package would replace by the wildcard. A wildcard socket would take
// unicast packets away from avahi, and could be asked from other networks.
func join(group netip.Addr, card *net.Interface) (*net.UDPConn, error) {
	family, at := unix.AF_INET6, unix.Sockaddr(&unix.SockaddrInet6{Port: port, Addr: group.As16(), ZoneId: uint32(card.Index)})
	if group.Is4() {
		family, at = unix.AF_INET, &unix.SockaddrInet4{Port: port, Addr: group.As4()}
	}
	fd, err := unix.Socket(family, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	file := os.NewFile(uintptr(fd), "mdns")
	defer file.Close()
	set := func(level, option, value int) error { return unix.SetsockoptInt(fd, level, option, value) }
	err = errors.Join(set(unix.SOL_SOCKET, unix.SO_REUSEADDR, 1), set(unix.SOL_SOCKET, unix.SO_REUSEPORT, 1), unix.BindToDevice(fd, card.Name))
	if group.Is4() {
		err = errors.Join(err, set(unix.IPPROTO_IP, unix.IP_MULTICAST_TTL, hops), set(unix.IPPROTO_IP, unix.IP_TTL, hops),
			unix.SetsockoptIPMreqn(fd, unix.IPPROTO_IP, unix.IP_ADD_MEMBERSHIP, &unix.IPMreqn{Multiaddr: group.As4(), Ifindex: int32(card.Index)}))
	} else {
		err = errors.Join(err, set(unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_HOPS, hops), set(unix.IPPROTO_IPV6, unix.IPV6_UNICAST_HOPS, hops),
			unix.SetsockoptIPv6Mreq(fd, unix.IPPROTO_IPV6, unix.IPV6_JOIN_GROUP, &unix.IPv6Mreq{Multiaddr: group.As16(), Interface: uint32(card.Index)}))
	}
	if err == nil {
		err = unix.Bind(fd, at)
	}
	if err != nil {
		return nil, err
	}
	conn, err := net.FilePacketConn(file)
	if err != nil {
		return nil, err
	}
	return conn.(*net.UDPConn), nil
}
