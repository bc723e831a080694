// Package localnames decides at which floating addresses Ingresses are found, and what mDNS (RFC 6762) says about
// their hosts in .local. It only computes; node/network/internal/mdns has the sockets.
package localnames

import (
	"iter"
	"net/netip"
	"slices"
	"strings"

	"holon/node/network"
)

// WebPorts must be free at a floating address for Ingresses to be found there.
var WebPorts = []int32{80, 443}

// Vacant are the floating addresses at which no Service has any of these TCP ports.
func Vacant(floats []netip.Addr, services iter.Seq[*network.Service], ports ...int32) []netip.Addr {
	if len(floats) == 0 {
		return nil
	}
	vacant := slices.Clone(floats)
	for s := range services {
		if len(s.Floating) > 0 && slices.ContainsFunc(s.Ports, func(p network.Port) bool { return p.Protocol == "TCP" && slices.Contains(ports, p.Port) }) {
			vacant = slices.DeleteFunc(vacant, func(a netip.Addr) bool { return slices.Contains(s.Floating, a) })
		}
	}
	return vacant
}

// Choose picks the lowest vacant address of each subnet, so one for each LAN and family. The result is sorted.
func Choose(vacant []netip.Addr, subnets []netip.Prefix) (chosen []netip.Addr) {
	for _, subnet := range subnets {
		var lowest netip.Addr
		for _, a := range vacant {
			if subnet.Contains(a) && (!lowest.IsValid() || a.Less(lowest)) {
				lowest = a
			}
		}
		if lowest.IsValid() {
			chosen = append(chosen, lowest)
		}
	}
	slices.SortFunc(chosen, netip.Addr.Compare)
	return slices.Compact(chosen)
}

// Hosts are those of an Ingress that end in .local, sorted. mDNS has no wildcards, so those are listed apart.
func Hosts(i *network.Ingress) (names, wildcards []string) {
	for _, r := range i.Rules {
		switch {
		case !strings.HasSuffix(r.Host, ".local"):
		case strings.HasPrefix(r.Host, "*"):
			wildcards = append(wildcards, r.Host)
		default:
			names = append(names, r.Host)
		}
	}
	slices.Sort(names)
	slices.Sort(wildcards)
	return slices.Compact(names), slices.Compact(wildcards)
}
