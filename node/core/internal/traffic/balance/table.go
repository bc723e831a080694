// Package balance decides where a Service answers clients outside the cluster: at which floating addresses, or on the nodes' own.
//
// A Service keeps what it was granted, and gets nothing that another has been granted. Any node grants, so both sides of a split
// may give away the same port of an address. Only then does age count: the older Service keeps it.
package balance

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"holon/crdt/state"
)

// Table is an index of some Services under some rules. Make a new one when either changes.
type Table struct {
	rules   Rules
	pools   map[netip.Addr][]string // the names of those that list an address
	ingress []netip.Addr            // see state.IngressAddresses

	services []*state.Service
	granted  claims                          // all that is stored
	standing map[standing]bool               // what of that is valid
	users    map[netip.Addr][]*state.Service // who has an address, or asks for it
}

type standing struct {
	service state.Key
	at      netip.Addr
}

// claims index grants by what makes two of them collide.
type claims struct {
	ports     map[spot][]*state.Service
	followers map[netip.Addr][]*state.Service
}

type spot struct {
	at   netip.Addr
	port port
}

func newClaims() claims {
	return claims{map[spot][]*state.Service{}, map[netip.Addr][]*state.Service{}}
}

func (c claims) add(s *state.Service, at netip.Addr) {
	for _, p := range s.Granted.Ports {
		c.ports[spot{at, port(p)}] = append(c.ports[spot{at, port(p)}], s)
	}
	if s.Granted.Follows != "" && at != nodes {
		c.followers[at] = append(c.followers[at], s)
	}
}

// clash says which other Service keeps s from having some ports at a place, or from having that follow some pods.
func (c claims) clash(s *state.Service, at netip.Addr, ports []string, follows string) *obstacle {
	for _, p := range ports {
		for _, other := range c.ports[spot{at, port(p)}] {
			if other.Key != s.Key {
				return refuse("PortTaken", "port %s of %s belongs to %s", port(p), placeWords(at), nameFor(s, other))
			}
		}
	}
	for _, other := range c.followers[at] {
		// One node holds an address. It cannot be with two sets of pods, and the other Service would refuse all clients.
		if follows != "" && other.Key != s.Key && other.Granted.Follows != follows {
			return refuse("FollowsOtherPods", "%s follows the pods of %s, and can do that for only one selector with externalTrafficPolicy Local",
				at, nameFor(s, other))
		}
	}
	return nil
}

// nameFor names another Service to those who may read s.
func nameFor(s, other *state.Service) string {
	_, own, _ := s.Key.Split()
	if _, namespace, name := other.Key.Split(); namespace == own {
		return "the Service " + name
	}
	return "a Service of another namespace"
}

// obstacle is why a Service cannot have something.
type obstacle struct{ reason, text string }

func refuse(reason, format string, args ...any) *obstacle {
	return &obstacle{reason, fmt.Sprintf(format, args...)}
}

// New indexes the Services that Concerns selects.
func New(rules Rules, services []*state.Service) *Table {
	t := &Table{
		rules: rules, pools: map[netip.Addr][]string{}, ingress: state.IngressAddresses(rules.Pools),
		granted: newClaims(), standing: map[standing]bool{}, users: map[netip.Addr][]*state.Service{},
	}
	for _, p := range rules.Pools {
		for _, a := range p.Addresses {
			t.pools[a] = append(t.pools[a], p.Name)
		}
	}
	t.services = slices.SortedFunc(slices.Values(services), func(a, b *state.Service) int {
		return cmp.Or(a.Born.Compare(b.Born), cmp.Compare(a.Key, b.Key))
	})
	older := newClaims()
	for _, s := range t.services {
		for _, at := range placesOf(&s.Granted) {
			if t.granted.add(s, at); t.offers(at, s.Granted.Ports) && older.clash(s, at, s.Granted.Ports, s.Granted.Follows) == nil {
				older.add(s, at)
				t.standing[standing{s.Key, at}] = true
			}
		}
		used := state.Grant{Addresses: slices.Concat(s.Granted.Addresses, s.Wish.Addresses), External: s.Wish.External}
		for _, at := range used.Floating() {
			t.users[at] = append(t.users[at], s)
		}
	}
	return t
}

// offers reports whether the administrator has given some ports of a place to Services.
func (t *Table) offers(at netip.Addr, ports []string) bool {
	if at != nodes {
		return t.pools[at] != nil
	}
	return !slices.ContainsFunc(ports, func(p string) bool { return !t.rules.allows(port(p)) })
}

// Queue lists the Services in the order in which they are to be served: first those that name an address, then the others, each by age.
func (t *Table) Queue() []*state.Service {
	var first, rest []*state.Service
	for _, s := range t.services {
		if len(s.Wish.Addresses)+len(s.Wish.External) > 0 {
			first = append(first, s)
		} else {
			rest = append(rest, s)
		}
	}
	return append(first, rest...)
}

// Loses reports whether a Service was granted a place that it cannot keep, whatever it asks for.
func (t *Table) Loses(s *state.Service) bool {
	return slices.ContainsFunc(placesOf(&s.Granted), func(at netip.Addr) bool { return !t.standing[standing{s.Key, at}] })
}

// InForce is where a Service answers now: what is valid of its grant, unless it has been edited to need more.
func (t *Table) InForce(s *state.Service) (g state.Grant) {
	need := needs(s)
	if s.BadWish != nil || len(missing(need.Ports, s.Granted.Ports)) > 0 || need.Follows != "" && need.Follows != s.Granted.Follows {
		return g
	}
	for _, a := range s.Granted.Addresses {
		if s.Wish.Balanced && t.standing[standing{s.Key, a}] {
			g.Addresses = append(g.Addresses, a)
		}
	}
	for _, a := range s.Granted.External {
		if slices.Contains(s.Wish.External, a) && t.standing[standing{s.Key, a}] {
			g.External = append(g.External, a)
		}
	}
	g.OnNodes = s.Wish.Balanced && t.standing[standing{s.Key, nodes}]
	return g
}

// missing lists the ports that a sorted list lacks.
func missing(ports, among []string) []string {
	return slices.DeleteFunc(slices.Clone(ports), func(p string) bool { _, has := slices.BinarySearch(among, p); return has })
}

// At lists the Services that were granted a port number at a floating address or, given the zero address, on the nodes' own.
func (t *Table) At(at netip.Addr, number int32) []*state.Service {
	of := func(protocol string) []*state.Service {
		return t.granted.ports[spot{at, port(fmt.Sprintf("%s/%d", protocol, number))}]
	}
	return slices.Concat(of("TCP"), of("UDP"))
}
