package lan

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ndp"
	"golang.org/x/net/bpf"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"holon/node/network"
	"holon/node/network/float"
)

const macBytes = 6

var (
	everybody = net.HardwareAddr{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}
	nobody    = make(net.HardwareAddr, macBytes)
)

// protocol is how the addresses of one family are probed and announced.
type protocol struct {
	etherType int
	filter    []bpf.Instruction // keeps all else in the kernel
	write     func(own net.HardwareAddr, a netip.Addr, probe bool) (payload []byte, to net.HardwareAddr, err error)
	read      func(payload []byte, from net.HardwareAddr) (float.Packet, bool)
}

var (
	overARP = &protocol{etherType: unix.ETH_P_ARP, write: writeARP, read: readARP}
	overNDP = &protocol{etherType: unix.ETH_P_IPV6, write: writeNDP, read: readNDP, filter: []bpf.Instruction{
		bpf.LoadAbsolute{Off: nextHeader, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: unix.IPPROTO_ICMPV6, SkipFalse: 4},
		bpf.LoadAbsolute{Off: ipv6.HeaderLen, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: uint32(ipv6.ICMPTypeNeighborSolicitation), SkipTrue: 1},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: uint32(ipv6.ICMPTypeNeighborAdvertisement), SkipFalse: 1},
		bpf.RetConstant{Val: packetMax},
		bpf.RetConstant{},
	}}
)

func protocolOf(a netip.Addr) *protocol {
	if a.Is4() {
		return overARP
	}
	return overNDP
}

// writeARP makes a probe or an announcement of RFC 5227. Both are requests; a probe has no sender's address, so nobody learns from it.
func writeARP(own net.HardwareAddr, a netip.Addr, probe bool) ([]byte, net.HardwareAddr, error) {
	sender := a
	if probe {
		sender = netip.IPv4Unspecified()
	}
	p, err := arp.NewPacket(arp.OperationRequest, own, sender, nobody, a)
	if err != nil {
		return nil, nil, err
	}
	payload, err := p.MarshalBinary()
	return payload, everybody, err
}

func readARP(payload []byte, _ net.HardwareAddr) (float.Packet, bool) {
	var p arp.Packet
	if p.UnmarshalBinary(payload) != nil || len(p.SenderHardwareAddr) != macBytes || !p.SenderIP.Is4() {
		return float.Packet{}, false
	}
	from := network.MAC(p.SenderHardwareAddr.String())
	if p.SenderIP.IsUnspecified() {
		return float.Packet{From: from, Address: p.TargetIP, Probe: true}, true
	}
	return float.Packet{From: from, Address: p.SenderIP}, true
}

// Offsets in the header of IPv6.
const nextHeader, hopLimit, source = 6, 7, 8

// writeNDP makes a solicitation of duplicate address detection (RFC 4862), or an unsolicited advertisement (RFC 4861, 7.2.6).
// It writes the header of IPv6 too, because the kernel's sockets do not send from the unspecified address.
func writeNDP(own net.HardwareAddr, a netip.Addr, probe bool) (payload []byte, to net.HardwareAddr, err error) {
	from, group := a, netip.IPv6LinkLocalAllNodes()
	var m ndp.Message = &ndp.NeighborAdvertisement{
		Override: true, TargetAddress: a, Options: []ndp.Option{&ndp.LinkLayerAddress{Direction: ndp.Target, Addr: own}},
	}
	if probe {
		from, m = netip.IPv6Unspecified(), &ndp.NeighborSolicitation{TargetAddress: a}
		if group, err = ndp.SolicitedNodeMulticast(a); err != nil {
			return nil, nil, err
		}
	}
	body, err := ndp.MarshalMessageChecksum(m, from, group)
	header := append(binary.BigEndian.AppendUint16([]byte{ipv6.Version << 4, 0, 0, 0}, uint16(len(body))), unix.IPPROTO_ICMPV6, ndp.HopLimit)
	return slices.Concat(header, from.AsSlice(), group.AsSlice(), body), append(net.HardwareAddr{0x33, 0x33}, group.AsSlice()[12:]...), err
}

func readNDP(payload []byte, from net.HardwareAddr) (float.Packet, bool) {
	// Any router would have lowered the hop limit.
	if len(payload) < ipv6.HeaderLen || payload[nextHeader] != unix.IPPROTO_ICMPV6 || payload[hopLimit] != ndp.HopLimit {
		return float.Packet{}, false
	}
	sender := netip.AddrFrom16([16]byte(payload[source:]))
	p := float.Packet{From: network.MAC(from.String())}
	m, err := ndp.ParseMessage(payload[ipv6.HeaderLen:])
	switch m := m.(type) {
	case *ndp.NeighborAdvertisement:
		p.Address = m.TargetAddress
	case *ndp.NeighborSolicitation:
		if p.Address, p.Probe = sender, sender.IsUnspecified(); p.Probe {
			p.Address = m.TargetAddress
		}
	}
	return p, err == nil && p.Address.IsValid()
}
