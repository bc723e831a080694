// Package localnames decides at which floating addresses Ingresses are found, and what mDNS (RFC 6762) says about
// their hosts in .local. It only computes; node/network/internal/mdns has the sockets.
package localnames

import (
	"net/netip"
	"slices"
	"strings"

	"holon/node/network"
)

// Choose picks the first candidate of each subnet, so one for each LAN and family. The result is sorted.
func Choose(candidates []netip.Addr, subnets []netip.Prefix) (chosen []netip.Addr) {
	for _, subnet := range subnets {
		if at := slices.IndexFunc(candidates, subnet.Contains); at >= 0 {
			chosen = append(chosen, candidates[at])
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
