package route

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// DeadEnd names the device into which a range is diverted.
func DeadEnd(within netip.Prefix) string {
	return fmt.Sprintf("holon-s%x", within.Masked().Addr().AsSlice())
}

// first is the only address of a diverted range that is the host's own.
func first(within netip.Prefix) netip.Prefix {
	return netip.PrefixFrom(within.Masked().Addr(), within.Addr().BitLen())
}

// Divert leads a range into a device that goes nowhere, but for its first address, which becomes this host's own. What no rule
// of nftables translates then reaches neither a program of the host nor its default route. A route of the type unreachable
// would fail the host's own programs before any rule sees their packets, and one to lo would make the range local.
//
// If the range was claimed, it stays so for the sake of open connections: see Unclaim.
func Divert(within netip.Prefix) (claimed bool, err error) {
	if loopback.Overlaps(within) {
		return false, nil
	}
	if err := freeForServices(within); err != nil {
		return false, err
	}
	link, err := addDeadEnd(DeadEnd(within))
	if err != nil {
		return false, fmt.Errorf("create the device %s: %w", DeadEnd(within), err)
	}
	own, err := local(first(within))
	if err != nil {
		return false, err
	}
	// In the table local it comes before the rules of a VPN, and with its priority after a claim.
	routes := []*netlink.Route{own, {
		LinkIndex: link.Attrs().Index, Dst: network(within), Src: own.Dst.IP,
		Table: unix.RT_TABLE_LOCAL, Scope: netlink.SCOPE_LINK, Protocol: mark, Priority: mark,
	}}
	claim := *own
	claim.Dst = network(within)
	claims, err := netlink.RouteListFiltered(netlink.FAMILY_V4, &claim, netlink.RT_FILTER_TABLE|netlink.RT_FILTER_DST|netlink.RT_FILTER_TYPE)
	if err != nil {
		return false, fmt.Errorf("list routes: %w", err)
	}
	if claimed = len(claims) > 0; claimed {
		claim.Src = own.Dst.IP // or the host's new connections would depend on the claim, too
		routes = append(routes, &claim)
	}
	for _, r := range routes {
		if err := netlink.RouteReplace(r); err != nil {
			return false, fmt.Errorf("add a route for %s: %w", r.Dst, err)
		}
	}
	return claimed, nil
}

// addDeadEnd prefers a bridge without ports to a dummy, because a kernel that runs Podman has bridges.
func addDeadEnd(name string) (netlink.Link, error) {
	link, err := netlink.LinkByName(name)
	if err != nil {
		attrs := netlink.NewLinkAttrs()
		attrs.Name, attrs.MTU = name, 1<<16-1 // the host's own connections take their segment size from it
		if err = netlink.LinkAdd(&netlink.Bridge{LinkAttrs: attrs}); errors.Is(err, errors.ErrUnsupported) {
			err = netlink.LinkAdd(&netlink.Dummy{LinkAttrs: attrs})
		}
		if err == nil {
			link, err = netlink.LinkByName(name)
		}
		if err != nil {
			return nil, err
		}
	}
	// Neither is needed: the first keeps the device from getting an address, the second serves clients that are bound to loopback.
	_ = os.WriteFile("/proc/sys/net/ipv6/conf/"+name+"/disable_ipv6", []byte("1"), 0)
	_ = os.WriteFile("/proc/sys/net/ipv4/conf/"+name+"/route_localnet", []byte("1"), 0)
	// Without ARP packets vanish and are sent again. With it, clients would be told that the host is unreachable.
	return link, errors.Join(netlink.LinkSetARPOff(link), netlink.LinkSetUp(link))
}

// Unclaim ends the claim on a diverted range, unless a socket of this host still has one of its addresses.
func Unclaim(within netip.Prefix) (done bool, err error) {
	needs := func(s *netlink.Socket) bool {
		a, _ := netip.AddrFromSlice(s.ID.Source)
		return within.Contains(a.Unmap()) && !first(within).Contains(a.Unmap()) && s.State != netlink.TCP_TIME_WAIT
	}
	for _, family := range []uint8{unix.AF_INET, unix.AF_INET6} {
		streams, err := netlink.SocketDiagTCP(family)
		if err != nil && family == unix.AF_INET {
			return false, fmt.Errorf("list sockets: %w", err)
		}
		datagrams, _ := netlink.SocketDiagUDP(family) // a module of its own, which a kernel may lack
		if slices.ContainsFunc(append(streams, datagrams...), needs) {
			return false, nil
		}
	}
	err = disclaim(within)
	return err == nil, err
}
