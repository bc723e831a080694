package ingresses

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/core"
	"holon/node/internal/lib/localnames"
	"holon/node/network"
)

// addresses are those that the status of Ingresses shows: floating ones if there are any, or else the nodes' own.
func (ic *Controller) addresses(vacant []netip.Addr) (shown []string) {
	for _, f := range floatsOf(vacant, ic.cfg.View().Members) {
		shown = append(shown, f.address.String())
	}
	if shown == nil {
		return addressesInReach(ic.cfg.View())
	}
	return shown
}

// float is a floating address at which Ingresses are found.
type float struct {
	address netip.Addr
	holder  string // empty while it moves
}

// vacant are the floating addresses at which Ingresses can be found, the best first.
func (ic *Controller) vacant(now *cache.State) []netip.Addr {
	return ic.cfg.Traffic.Vacant(candidates(Pools(now)), 80, 443)
}

// candidates begin with the addresses whose web ports the core keeps for Ingresses. The others matter if a Service had
// those ports first. A pool without autoAssign is set aside for somebody else, unless all are.
func candidates(pools []*state.Pool) []netip.Addr {
	all := state.IngressAddresses(pools)
	automatic := slices.ContainsFunc(pools, func(p *state.Pool) bool { return p.AutoAssign })
	for _, p := range pools {
		for _, a := range p.Addresses {
			if p.AutoAssign == automatic && !slices.Contains(all, a) {
				all = append(all, a)
			}
		}
	}
	return all
}

// floatsOf keeps an address that is between two holders, so that the status does not flap in a failover. It leaves out
// one that no member in reach could take.
func floatsOf(vacant []netip.Addr, members []core.MemberView) (floats []float) {
	if len(vacant) == 0 {
		return nil
	}
	var subnets []netip.Prefix
	holders, seen := map[netip.Addr]string{}, map[netip.Addr]bool{}
	for _, m := range members {
		if !m.InReach() || m.Status == nil {
			continue
		}
		for _, l := range m.Status.Floating.Links {
			if !l.Down && !slices.Contains(subnets, l.Subnet.Masked()) {
				subnets = append(subnets, l.Subnet.Masked())
			}
		}
		for _, a := range m.Status.Floating.Held {
			holders[a] = m.Name
		}
		for _, s := range m.Status.Floating.Seen {
			seen[s.Address] = seen[s.Address] || !isCardOfMember(members, s)
		}
	}
	for _, a := range localnames.Choose(vacant, subnets) {
		if holders[a] != "" || !seen[a] {
			floats = append(floats, float{a, holders[a]})
		}
	}
	return floats
}

func isCardOfMember(members []core.MemberView, s state.Sighting) bool {
	return slices.ContainsFunc(members, func(m core.MemberView) bool {
		return m.Status != nil && slices.ContainsFunc(m.Status.Floating.Links, func(l state.Link) bool { return l.MAC == s.MAC })
	})
}

// whereItIsFound tells of an Ingress's floating addresses and of its names in .local.
func (ic *Controller) whereItIsFound(now *cache.State, i *network.Ingress) (say []string) {
	vacant := ic.vacant(now)
	floats := floatsOf(vacant, ic.cfg.View().Members)
	for _, f := range floats {
		say = append(say, fmt.Sprintf("it is reached at the floating address %s, which %s holds", f.address, cmp.Or(f.holder, "no node in reach")))
	}
	names, wildcards := localnames.Hosts(i)
	for _, w := range wildcards {
		say = append(say, w+" is not announced, because mDNS has no wildcards: give each name a rule")
	}
	const add = "give holon a free address of the LAN with 'holon address add ADDRESS'"
	lack := ""
	switch pooled := slices.ContainsFunc(Pools(now), func(p *state.Pool) bool { return len(p.Addresses) > 0 }); {
	case len(floats) > 0 && len(names) > 0 && floats[0].address.IsLoopback():
		lack = "a testnet is on no LAN"
	case len(floats) > 0 && len(names) > 0:
		return append(say, "the holder answers mDNS for "+strings.Join(names, ", ")+", unless another device has the name ('holon events' says so)")
	case len(floats) > 0, !pooled && len(names) == 0:
		return say
	case !pooled:
		lack = "the cluster has no floating address: " + add
	case len(vacant) == 0:
		lack = "Services have port 80 or 443 at every floating address that it could use: " + add
	default:
		lack = "no node in reach can hold its floating address: see 'holon get addresspools -o yaml'"
	}
	if len(names) == 0 {
		return append(say, "it is reached only at the nodes' own addresses, because "+lack)
	}
	return append(say, "mDNS does not answer for "+strings.Join(names, ", ")+", because "+lack)
}

// Pools are the AddressPools by name, with their addresses.
func Pools(now *cache.State) (all []*state.Pool) {
	for _, o := range now.List(state.AddressPools, "") {
		var pool state.AddressPool
		if kinds.IntoGo(o.Value(), &pool) == nil {
			all = append(all, &state.Pool{Name: o.Name, Addresses: pool.Spec.Floats(), AutoAssign: pool.Spec.AutoAssign == nil || *pool.Spec.AutoAssign})
		}
	}
	return all
}
