package route

import (
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// A Flow is an entry of conntrack. The kernel translates all of its packets as it did the first, whatever the rules say by now.
type Flow struct {
	Client, Called netip.AddrPort
	Reached        netip.AddrPort // what Called is translated to
	UDP            bool           // else TCP
	Opening        bool           // its SYN has no answer yet
}

// Forget makes the kernel forget the flows that match. Their next packets are judged anew.
func Forget(match func(Flow) bool) error {
	if _, err := netlink.ConntrackDeleteFilters(netlink.ConntrackTable, unix.AF_INET, flowFilter(match)); err != nil {
		return fmt.Errorf("delete entries of conntrack: %w", err)
	}
	return nil
}

type flowFilter func(Flow) bool

func (match flowFilter) MatchConntrackFlow(c *netlink.ConntrackFlow) bool {
	f, known := flowOf(c)
	return known && match(f)
}

func flowOf(c *netlink.ConntrackFlow) (f Flow, known bool) {
	at := func(ip net.IP, port uint16) netip.AddrPort {
		a, _ := netip.AddrFromSlice(ip)
		return netip.AddrPortFrom(a.Unmap(), port)
	}
	tcp, _ := c.ProtoInfo.(*netlink.ProtoInfoTCP)
	f = Flow{
		Client: at(c.Forward.SrcIP, c.Forward.SrcPort), Called: at(c.Forward.DstIP, c.Forward.DstPort), Reached: at(c.Reverse.SrcIP, c.Reverse.SrcPort),
		UDP: c.Forward.Protocol == unix.IPPROTO_UDP, Opening: tcp != nil && tcp.State == nl.TCP_CONNTRACK_SYN_SENT,
	}
	return f, f.UDP || c.Forward.Protocol == unix.IPPROTO_TCP
}

// Trust makes conntrack stop checking the sequence numbers of the TCP connections to a range. If it has not seen some of their
// segments, as after a flush of the ruleset, it can take each acknowledgement for invalid, and they would hang for good.
func Trust(within netip.Prefix) error {
	all, err := netlink.ConntrackTableList(netlink.ConntrackTable, unix.AF_INET)
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
		return fmt.Errorf("list entries of conntrack: %w", err)
	}
	for _, c := range all {
		if f, known := flowOf(c); known && !f.UDP && within.Contains(f.Called.Addr()) {
			if err := beLiberal(f); err != nil && !errors.Is(err, unix.ENOENT) && !errors.Is(err, unix.EINVAL) { // it has ended since
				return fmt.Errorf("change an entry of conntrack: %w", err)
			}
		}
	}
	return nil
}

// beLiberal writes its own message, because the library cannot set flags.
func beLiberal(f Flow) error {
	r := conntrackRequest(nl.IPCTNL_MSG_CT_NEW, 0, tuple(nl.CTA_TUPLE_ORIG, f.Client, f.Called, false), liberalTCP())
	_, err := r.Execute(unix.NETLINK_NETFILTER, 0)
	return err
}

func liberalTCP() *nl.RtAttr {
	const liberal = 0x08 // IP_CT_TCP_FLAG_BE_LIBERAL
	info := nl.NewRtAttr(unix.NLA_F_NESTED|nl.CTA_PROTOINFO, nil)
	tcp := info.AddRtAttr(unix.NLA_F_NESTED|nl.CTA_PROTOINFO_TCP, nil)
	tcp.AddRtAttr(nl.CTA_PROTOINFO_TCP_FLAGS_ORIGINAL, []byte{liberal, liberal}) // flags and mask
	tcp.AddRtAttr(nl.CTA_PROTOINFO_TCP_FLAGS_REPLY, []byte{liberal, liberal})
	return info
}

// tuple describes one direction of a flow.
func tuple(direction int, from, to netip.AddrPort, udp bool) *nl.RtAttr {
	protocol := byte(unix.IPPROTO_TCP)
	if udp {
		protocol = unix.IPPROTO_UDP
	}
	t := nl.NewRtAttr(unix.NLA_F_NESTED|direction, nil)
	addresses := t.AddRtAttr(unix.NLA_F_NESTED|nl.CTA_TUPLE_IP, nil)
	addresses.AddRtAttr(nl.CTA_IP_V4_SRC, from.Addr().AsSlice())
	addresses.AddRtAttr(nl.CTA_IP_V4_DST, to.Addr().AsSlice())
	ports := t.AddRtAttr(unix.NLA_F_NESTED|nl.CTA_TUPLE_PROTO, nil)
	ports.AddRtAttr(nl.CTA_PROTO_NUM, []byte{protocol})
	ports.AddRtAttr(nl.CTA_PROTO_SRC_PORT, nl.BEUint16Attr(from.Port()))
	ports.AddRtAttr(nl.CTA_PROTO_DST_PORT, nl.BEUint16Attr(to.Port()))
	return t
}

func conntrackRequest(verb, flags int, attributes ...*nl.RtAttr) *nl.NetlinkRequest {
	r := nl.NewNetlinkRequest(unix.NFNL_SUBSYS_CTNETLINK<<8|verb, unix.NLM_F_ACK|flags)
	r.AddData(&nl.Nfgenmsg{NfgenFamily: unix.AF_INET})
	for _, a := range attributes {
		r.AddData(a)
	}
	return r
}
