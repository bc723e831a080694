package libp2p

import (
	"cmp"
	"net/netip"
	"slices"

	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"holon/p2p/hostaddr"
)

// listenAddrs are the addresses of an endpoint as others may dial them.
func listenAddrs(e *endpoint) []string {
	// Not what the swarm says: it looks at the interfaces once a minute only.
	host, err := hostaddr.Look()
	if err != nil {
		return nil
	}
	return reachable(e.sockets(), host)
}

// reachable spells listeners out for the addresses that the host has, the best known one
// first, as who is told keeps only so many: with every address of a container engine's
// bridges before it, the one that counts would be cut off. Loopback addresses are given
// only if there are no others: a peer elsewhere cannot use them.
func reachable(listen []ma.Multiaddr, host []hostaddr.Address) []string {
	rank := map[netip.Addr]int{}
	var own []ma.Multiaddr
	for _, ip := range append(host, hostaddr.Address{Addr: netip.MustParseAddr("127.0.0.1")}, hostaddr.Address{Addr: netip.IPv6Loopback()}) {
		if a, err := manet.FromIP(ip.AsSlice()); err == nil {
			rank[ip.Addr], own = len(rank), append(own, a)
		}
	}
	addrs, err := manet.ResolveUnspecifiedAddresses(listen, own)
	if err != nil {
		return nil
	}
	if beyond := slices.DeleteFunc(slices.Clone(addrs), manet.IsIPLoopback); len(beyond) > 0 {
		addrs = beyond
	}
	addrs = slices.DeleteFunc(addrs, manet.IsIP6LinkLocal)
	rankOf := func(a ma.Multiaddr) int {
		ip, err := manet.ToIP(a)
		if err != nil {
			return len(rank)
		}
		addr, _ := netip.AddrFromSlice(ip)
		if r, ok := rank[addr.Unmap()]; ok {
			return r
		}
		return len(rank)
	}
	slices.SortFunc(addrs, func(a, b ma.Multiaddr) int {
		return cmp.Or(rankOf(a)-rankOf(b), cmp.Compare(a.String(), b.String()))
	})
	var out []string
	for _, a := range addrs[:min(len(addrs), recordAddrsMax)] {
		out = append(out, a.String())
	}
	return out
}
