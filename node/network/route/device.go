package route

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"syscall"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// AddWireGuard makes a device of the kernel's WireGuard unless it is there. A kernel without it gives errors.ErrUnsupported.
func AddWireGuard(name string, mtu int) error {
	if link, err := netlink.LinkByName(name); err == nil && link.Type() == "wireguard" {
		return nil
	}
	attrs := netlink.NewLinkAttrs()
	attrs.Name, attrs.MTU = name, mtu
	if err := netlink.LinkAdd(&netlink.Wireguard{LinkAttrs: attrs}); err != nil {
		return fmt.Errorf("create the device %s: %w", name, err)
	}
	return nil
}

// RemoveDevice takes its routes with it; it is no error if there is none.
func RemoveDevice(name string) error {
	link, err := netlink.LinkByName(name)
	if err == nil {
		err = netlink.LinkDel(link)
	}
	if err != nil && !errors.As(err, new(netlink.LinkNotFoundError)) && !errors.Is(err, syscall.ENODEV) {
		return fmt.Errorf("remove the device %s: %w", name, err)
	}
	return nil
}

// Through leads a range into a device, and has the host forward what comes out of it. The host gets some addresses there, and
// sends from the first. They are local routes and not addresses of the device: Podman refuses a subnet in which a device has one.
func Through(name string, within netip.Prefix, own ...netip.Addr) error {
	link, err := netlink.LinkByName(name)
	if err == nil {
		err = netlink.LinkSetUp(link)
	}
	if err == nil {
		err = os.WriteFile("/proc/sys/net/ipv4/conf/"+name+"/forwarding", []byte("1"), 0)
	}
	if err != nil {
		return fmt.Errorf("bring the device %s up: %w", name, err)
	}
	var routes []netlink.Route
	for _, a := range own {
		host := network(netip.PrefixFrom(a, a.BitLen()))
		routes = append(routes, netlink.Route{Dst: host, Type: unix.RTN_LOCAL, Table: unix.RT_TABLE_LOCAL, Scope: netlink.SCOPE_HOST})
	}
	for _, r := range append(routes, netlink.Route{Dst: network(within), Src: own[0].AsSlice(), Scope: netlink.SCOPE_LINK}) {
		// With a priority of its own it does not replace the route of a bridge that has the same address, nor go with that.
		r.LinkIndex, r.Protocol, r.Priority = link.Attrs().Index, mark, mark
		if err := netlink.RouteReplace(&r); err != nil {
			return fmt.Errorf("add a route for %s: %w", r.Dst, err)
		}
	}
	return nil
}
