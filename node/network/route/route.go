// Package route changes where this host sends packets: it diverts the range of Services, leads that of pods into their
// tunnel, and makes the kernel forget flows that go the wrong way. It is the only importer of its library.
package route

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// loopback is this host's own without any route.
var loopback = netip.MustParsePrefix("127.0.0.0/8")

// defaultBits is the longest prefix of a default route: VPNs replace it by two halves.
const defaultBits = 1

// mark tells holon's routes from those of others.
const mark = 104

// Claim makes a whole range this host's own, for hosts that cannot use Divert. It refuses one that has something else in it:
// who is there would be out of reach.
func Claim(within netip.Prefix) error {
	if loopback.Overlaps(within) {
		return nil
	}
	if err := freeForServices(within); err != nil {
		return err
	}
	r, err := local(within)
	if err != nil {
		return err
	}
	if err := netlink.RouteReplace(r); err != nil {
		return fmt.Errorf("add a local route for %s: %w", within, err)
	}
	return nil
}

func freeForServices(within netip.Prefix) error {
	if err := Free(within); err != nil {
		return fmt.Errorf("%w, which is in the range of Services, %s; give all nodes another --service-range", err, within)
	}
	return nil
}

// Release undoes Claim and Divert; it is no error if this host does not have the range.
func Release(within netip.Prefix) error {
	if loopback.Overlaps(within) {
		return nil
	}
	return errors.Join(RemoveDevice(DeadEnd(within)), disclaim(first(within)), disclaim(within))
}

func disclaim(within netip.Prefix) error {
	r, err := local(within)
	if err != nil {
		return err
	}
	if err := netlink.RouteDel(r); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("remove the local route for %s: %w", within, err)
	}
	return nil
}

func local(within netip.Prefix) (*netlink.Route, error) {
	lo, err := netlink.LinkByName("lo")
	if err != nil {
		return nil, fmt.Errorf("the loopback interface: %w", err)
	}
	return &netlink.Route{
		LinkIndex: lo.Attrs().Index, Dst: network(within), Type: unix.RTN_LOCAL, Table: unix.RT_TABLE_LOCAL, Scope: netlink.SCOPE_HOST, Protocol: mark,
	}, nil
}

func network(p netip.Prefix) *net.IPNet {
	return &net.IPNet{IP: p.Masked().Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
}

// Free names a network of this host that overlaps with a range, unless it is on one of some devices.
func Free(within netip.Prefix, but ...string) error {
	routes, err := netlink.RouteListFiltered(netlink.FAMILY_V4, &netlink.Route{Table: unix.RT_TABLE_UNSPEC}, netlink.RT_FILTER_TABLE)
	if err != nil {
		return fmt.Errorf("list routes: %w", err)
	}
	for _, r := range routes {
		if r.Protocol == mark || r.Dst == nil {
			continue
		}
		address, _ := netip.AddrFromSlice(r.Dst.IP)
		bits, _ := r.Dst.Mask.Size()
		taken := netip.PrefixFrom(address.Unmap(), bits)
		if bits <= defaultBits || !taken.Overlaps(within) {
			continue
		}
		device := ""
		if link, err := netlink.LinkByIndex(r.LinkIndex); err == nil {
			if slices.Contains(but, link.Attrs().Name) {
				continue
			}
			device = " on " + link.Attrs().Name
		}
		return fmt.Errorf("this host has %s%s", taken, device)
	}
	return nil
}
