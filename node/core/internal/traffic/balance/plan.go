package balance

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
)

// Plan is what a Service is to be granted, and what to tell its user.
type Plan struct {
	Grant              state.Grant
	Balancer, External state.Verdict
}

// planner plans for one Service.
type planner struct {
	*Table
	s    *state.Service
	need state.Grant
}

// Plan leaves a Service what it has wherever that still fits.
func (t *Table) Plan(s *state.Service) (plan Plan) {
	p := planner{t, s, needs(s)}
	plan.Grant = p.need
	if s.Wish.Balanced {
		plan.Balancer = p.judge(&plan.Grant, p.balancer)
	}
	if asksExternal(s) {
		plan.External = p.judge(&plan.Grant, p.external)
	}
	if plan.Grant.Empty() {
		plan.Grant = state.Grant{}
	}
	return plan
}

func (p *planner) judge(g *state.Grant, give func(*state.Grant) (string, *obstacle)) state.Verdict {
	switch {
	case p.s.BadWish != nil:
		return state.Verdict{Reason: "Invalid", Message: p.s.BadWish.Error()}
	case !p.s.WantsAddress():
		return state.Verdict{Reason: "Invalid", Message: "a headless Service answers at no address; remove clusterIP: None"}
	case len(p.need.Ports) == 0:
		return state.Verdict{Reason: "Invalid", Message: "it has no TCP or UDP port"}
	}
	where, no := give(g)
	if no != nil {
		return state.Verdict{Reason: no.reason, Message: no.text}
	}
	return state.Verdict{Met: true, Reason: "Assigned", Message: "it answers at " + where}
}

// external grants each of spec.externalIPs that can be had, and tells of the first that cannot.
func (p *planner) external(g *state.Grant) (where string, first *obstacle) {
	for _, a := range p.s.Wish.External {
		if no := p.named(a, ""); no != nil {
			first = cmp.Or(first, no)
		} else {
			g.External = append(g.External, a)
		}
	}
	return Places(&state.Grant{External: g.External}), first
}

// Places says where a grant is, for a message.
func Places(g *state.Grant) string {
	var words []string
	for _, at := range placesOf(g) {
		words = append(words, placeWords(at))
	}
	return strings.Join(words, " and ")
}

// balancer grants an address of each family that the Service needs, or none at all.
func (p *planner) balancer(g *state.Grant) (where string, first *obstacle) {
	var got state.Grant
	for _, family := range p.families() {
		a, no := p.address(family)
		if no != nil && family == corev1.IPv4Protocol && p.mayUseNodes() {
			a, no = nodes, p.onNodes()
		}
		switch {
		case no == nil && a == nodes:
			got.OnNodes = true
		case no == nil:
			got.Addresses = append(got.Addresses, a)
		case p.s.Wish.Policy != corev1.IPFamilyPolicyPreferDualStack || p.pinned(family).IsValid():
			return "", no
		default:
			first = cmp.Or(first, no)
		}
	}
	if got.Empty() {
		return "", first
	}
	g.Addresses, g.OnNodes = got.Addresses, got.OnNodes
	return Places(&got), nil
}

func familyOf(a netip.Addr) corev1.IPFamily {
	if a.Is4() {
		return corev1.IPv4Protocol
	}
	return corev1.IPv6Protocol
}

// families lists those of which the Service wants an address. Addresses that it names count before spec.ipFamilies, which
// charts often set to IPv4 without being asked.
func (p *planner) families() (all []corev1.IPFamily) {
	w := &p.s.Wish
	for _, a := range w.Addresses {
		all = append(all, familyOf(a))
	}
	if len(all) == 0 {
		all = []corev1.IPFamily{corev1.IPv4Protocol}
		copy(all, w.Families)
	}
	for _, family := range []corev1.IPFamily{corev1.IPv4Protocol, corev1.IPv6Protocol} {
		if w.Policy != corev1.IPFamilyPolicySingleStack && !slices.Contains(all, family) {
			all = append(all, family)
		}
	}
	return all
}

func (p *planner) pinned(family corev1.IPFamily) (none netip.Addr) {
	for _, a := range p.s.Wish.Addresses {
		if familyOf(a) == family {
			return a
		}
	}
	return none
}

const addOne = "'holon address add ADDRESS'"

// address finds a floating address of one family.
func (p *planner) address(family corev1.IPFamily) (netip.Addr, *obstacle) {
	pool := p.s.Wish.Pool
	if a := p.pinned(family); a.IsValid() {
		return a, p.named(a, pool)
	}
	for _, a := range p.s.Granted.Addresses {
		if familyOf(a) == family && p.named(a, pool) == nil {
			return a, nil
		}
	}
	var first *obstacle
	for _, a := range p.candidates(family) {
		no := p.fits(a)
		if no == nil {
			return a, nil
		}
		first = cmp.Or(first, no)
	}
	switch {
	case first != nil && first.reason == portReserved: // another address would not help
		return nodes, first
	case first != nil:
		return nodes, refuse(first.reason, "no floating address has room for it: %s; an administrator can add one with %s", first.text, addOne)
	case pool != "":
		return nodes, refuse("NoAddress", "there is no AddressPool %q with an %s address; see 'holon get addresspools'", pool, family)
	}
	return nodes, refuse("NoAddress", "no pool has an %s address that is assigned automatically; an administrator can add one with %s", family, addOne)
}

// named says why the Service cannot have a particular address, which must be in the given pool or, without one, in any.
func (p *planner) named(a netip.Addr, pool string) *obstacle {
	switch {
	case p.pools[a] == nil:
		return refuse("NotInPool", "%s is in no AddressPool; if it is free, an administrator can add it with 'holon address add %[1]s'", a)
	case pool != "" && !slices.Contains(p.pools[a], pool):
		return refuse("NotInPool", "%s is not in the AddressPool %q, which it also asks for", a, pool)
	}
	return p.fits(a)
}

// candidates lists the addresses that the Service may get without naming one, the best first: one that a Service with the same sharing
// key has, then a free one, then the least crowded.
func (p *planner) candidates(family corev1.IPFamily) (all []netip.Addr) {
	w, rank := &p.s.Wish, map[netip.Addr][4]int{}
	web := slices.ContainsFunc(p.need.Ports, func(name string) bool { return p.rules.isWeb(port(name)) })
	for _, pool := range p.rules.Pools {
		for _, a := range pool.Addresses {
			if familyOf(a) != family || w.Pool != "" && pool.Name != w.Pool {
				continue
			}
			ingress, mate := slices.Contains(p.ingress, a), false
			others := count(ingress && p.rules.Ingresses)
			for _, other := range p.users[a] {
				if other.Key != p.s.Key {
					others, mate = others+1, mate || w.Sharing != "" && other.Wish.Sharing == w.Sharing
				}
			}
			if pool.AutoAssign || w.Pool != "" || mate {
				// Web ports stay free for a later Ingress if that costs nothing.
				all, rank[a] = append(all, a), [4]int{count(!mate), count(others > 0), count(ingress && web), others}
			}
		}
	}
	slices.SortStableFunc(all, func(a, b netip.Addr) int {
		x, y := rank[a], rank[b]
		return slices.Compare(x[:], y[:])
	})
	return all
}

func count(b bool) int {
	if b {
		return 1
	}
	return 0
}

// mayUseNodes reports whether the nodes' own addresses can stand in for a floating one. A Service that answers there goes on doing
// so until it gets one, so that adding the first address takes nothing away.
func (p *planner) mayUseNodes() bool {
	if p.pinned(corev1.IPv4Protocol).IsValid() || p.s.Wish.Pool != "" {
		return false
	}
	return p.standing[standing{p.s.Key, nodes}] || !slices.ContainsFunc(p.rules.Pools, func(pool *state.Pool) bool {
		return pool.AutoAssign && slices.ContainsFunc(pool.Addresses, netip.Addr.Is4)
	})
}

func (p *planner) onNodes() *obstacle {
	if !p.rules.OnNodes {
		return refuse("NoAddress", "the cluster has no floating address for it; an administrator can add one with %s, or let such Services "+
			"answer on the nodes' own addresses with 'holon defaults adopt %s'", addOne, defaults.LoadBalancersOnNodes)
	}
	for _, name := range p.need.Ports {
		if !p.rules.allows(port(name)) {
			return refuse("PortNotAllowed", "port %s is not allowed on the nodes' own addresses; an administrator can add a floating address with %s, "+
				"or list the port in the annotation %s of the Namespace %s", port(name), addOne, valid.BalancerPorts, defaults.ClusterRecord)
		}
	}
	no := p.fits(nodes)
	if no != nil && no.reason != portReserved {
		no.text += "; choose another port, or have an administrator add a floating address with " + addOne
	}
	return no
}

const portReserved = "PortReserved"

// fits says why the Service's ports cannot be at a place. What it has there already is not judged again: neither a new Ingress nor
// the edit of an older Service takes that away.
func (p *planner) fits(at netip.Addr) *obstacle {
	ports, follows := p.need.Ports, p.need.Follows
	if p.standing[standing{p.s.Key, at}] {
		if ports = missing(ports, p.s.Granted.Ports); follows == p.s.Granted.Follows {
			follows = ""
		}
	}
	for _, name := range ports {
		if use := p.rules.ownUse(port(name)); use != "" {
			return refuse(portReserved, "port %s %s; choose another", port(name), use)
		}
		if p.rules.Ingresses && p.rules.isWeb(port(name)) && (at == nodes || slices.Contains(p.ingress, at)) {
			return refuse("PortTaken", "port %s of %s is kept for the Ingresses that holon serves", port(name), placeWords(at))
		}
	}
	return p.granted.clash(p.s, at, ports, follows)
}
