package nft

import (
	"net/netip"
	"slices"

	"holon/node/network"
)

// filter is the part of a Policy that this node's kernel enforces: each node filters for its own pods.
type filter struct {
	services netip.Prefix
	pods     []network.Pod               // those that are isolated
	groups   map[int][]network.AddrRange // that their rules name, but for those that hold everybody
}

func filterFor(p *network.Policy, services netip.Prefix) filter {
	f := filter{services: services, groups: map[int][]network.AddrRange{}}
	for _, pod := range p.Pods {
		if pod.Node != p.Node || !pod.Routed || !pod.Ingress.Isolated() && !pod.Egress.Isolated() {
			continue
		}
		f.pods = append(f.pods, pod)
		for _, r := range slices.Concat(pod.Ingress.Allows, pod.Egress.Allows) {
			if _, done := f.groups[r.Group]; !done && !p.Groups[r.Group].All {
				f.groups[r.Group] = intervals(p, &p.Groups[r.Group])
			}
		}
	}
	return f
}

// intervals are the IPv4 addresses of a group as a set of the kernel wants them: sorted, and with gaps in between.
func intervals(p *network.Policy, g *network.Group) (merged []network.AddrRange) {
	all := slices.DeleteFunc(slices.Clone(g.Ranges), func(r network.AddrRange) bool { return !r.First.Is4() })
	for _, i := range g.Pods {
		if pod := &p.Pods[i]; pod.Routed {
			all = append(all, network.AddrRange{First: pod.Address, Last: pod.Address})
		}
	}
	slices.SortFunc(all, func(a, b network.AddrRange) int { return a.First.Compare(b.First) })
	for _, r := range all {
		switch last := len(merged) - 1; {
		case last < 0 || merged[last].Last.Less(r.First.Prev()):
			merged = append(merged, r)
		case merged[last].Last.Less(r.Last):
			merged[last].Last = r.Last
		}
	}
	return merged
}
