// Package hostaddr says which addresses this host has, those first by which others
// reach it: cards with the default route, then the other ones, then the bridges of
// container engines. Who has room for a few addresses only keeps the first ones.
package hostaddr

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
)

// Card is a network interface with its addresses.
type Card struct {
	Name    string
	Gateway bool // a default route leaves by it
	Metric  int  // of that route: the lowest one is used
	Island  bool // a bridge to which no card is connected
	Addrs   []netip.Addr
	// Passing are those of Addrs that others should not be told if there is a better
	// one: temporary ones (RFC 8981), and those that are on their way out.
	Passing []netip.Addr
}

// Address is an address of this host.
type Address struct {
	netip.Addr
	// Inner is one that only this host's own containers reach.
	Inner bool
}

// bridges begin the names that container engines and hypervisors give to their networks
// inside a host, for those that are no bridges to the kernel, or where it does not say. One
// with the default route is a card all the same.
var bridges = []string{"docker", "br-", "podman", "cni", "veth", "virbr", "vnet", "lxcbr", "lxdbr", "incusbr", "flannel", "cali", "cilium", "kube-"}

// overlay are the bridge and the tunnel of holon's own pod network. Other hosts reach their
// addresses, but only through the tunnel: used for the mesh, it would run through itself.
var overlay = []string{"holon0", "holon-wg"}

// inner reports whether a card is a network inside this host.
func (c *Card) inner() bool {
	return !c.Gateway && (c.Island || slices.ContainsFunc(bridges, func(b string) bool { return strings.HasPrefix(c.Name, b) }))
}

// Order lists the addresses of cards, the best known one first. Loopback and IPv6 link-local
// ones are left out: they mean nothing elsewhere. So are those of the pod network.
func Order(cards []Card) []Address {
	cards = slices.DeleteFunc(slices.Clone(cards), func(c Card) bool { return slices.Contains(overlay, c.Name) })
	slices.SortStableFunc(cards, func(a, b Card) int { return slices.Compare(a.rank(), b.rank()) })
	var out, linkLocal []Address
	for _, c := range cards {
		if a, ok := c.selfAssigned(); ok {
			linkLocal = append(linkLocal, Address{Addr: a})
		}
		addrs := slices.DeleteFunc(slices.Clone(c.Addrs), func(a netip.Addr) bool { return !a.IsGlobalUnicast() })
		slices.SortStableFunc(addrs, func(a, b netip.Addr) int {
			return cmp.Or(number(a.Is6())-number(b.Is6()), number(slices.Contains(c.Passing, a))-number(slices.Contains(c.Passing, b)))
		})
		for _, a := range addrs {
			out = append(out, Address{a, c.inner()})
		}
	}
	// They reach one LAN only, so they come after all that may reach further.
	inner := slices.IndexFunc(out, func(a Address) bool { return a.Inner })
	if inner < 0 {
		inner = len(out)
	}
	return slices.Insert(out, inner, linkLocal...)
}

// selfAssigned is the IPv4 link-local address of a card on a LAN without DHCP. Beside another IPv4 address it is not to be
// used (RFC 3927, 1.9). DHCP clients also give them to the veths of containers, and local services put them on lo.
func (c *Card) selfAssigned() (a netip.Addr, ok bool) {
	at := slices.IndexFunc(c.Addrs, func(a netip.Addr) bool { return a.Is4() && a.IsLinkLocalUnicast() })
	other := slices.ContainsFunc(c.Addrs, func(a netip.Addr) bool { return a.Is4() && !a.IsLinkLocalUnicast() })
	if at < 0 || other || c.inner() {
		return a, false
	}
	return c.Addrs[at], true
}

// rank is lower for a card that others are more likely to reach. Cards of one rank stay
// in the order of the system, which is that of their age.
func (c *Card) rank() []int {
	if c.Gateway {
		return []int{0, c.Metric}
	}
	return []int{1 + number(c.inner())}
}

func number(b bool) int {
	if b {
		return 1
	}
	return 0
}
