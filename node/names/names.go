// Package names answers what a name in the cluster stands for. It only computes: a table of
// Services and a question go in, an answer comes out.
package names

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"holon/node/network"
)

// Zone is the domain below which a cluster's names are.
const Zone = "cluster.local"

const services = "svc." + Zone

// Searches are the domains that pods of a namespace look a short name up in.
func Searches(namespace string) []string { return []string{namespace + "." + services, services, Zone} }

// Of is the full name of a Service.
func Of(namespace, name string) string { return name + "." + namespace + "." + services }

// Dots is the option of resolvers by which a name with fewer of them is looked up in the search
// domains first, as kubelet has it.
const Dots = "ndots:5"

// kubeDNS is the Service that charts expect the name server to have, for example in nginx's resolver directive.
var kubeDNS = [2]string{"kube-system", "kube-dns"}

// Server is the name of the name server.
var Server = Of(kubeDNS[0], kubeDNS[1])

// Table knows the Services of a cluster. The zero value knows none.
type Table struct {
	place    network.Place
	services network.Services
	reverse  map[netip.Addr][2]string // keys of services
	projects map[netip.Addr]project   // see composed
	aliases  map[[2]string][]*network.Service
	joining  []*network.Service
	// translated has the lasting addresses that work on this node. A Service with another one is answered like any headless one.
	translated map[netip.Addr][]netip.Addr
}

// Apply takes an update over, as a network.Network does. The table that it returns shares nothing
// with this one that either changes, so that questions need no lock.
func (t *Table) Apply(u network.Update) *Table {
	if !u.Whole && len(u.Services) == 0 && t.place.Equal(u.Place) {
		return t
	}
	next := &Table{place: u.Place, services: maps.Clone(t.services)}
	next.services.Learn(&u)
	next.projects, next.aliases, next.joining = composed(next.services), aliased(next.services), joining(next.services)
	if next.reverse = t.reverse; t.place.Equal(u.Place) && t.services.SameDoors(&u) {
		return next
	}
	next.reverse = make(map[netip.Addr][2]string, len(next.services))
	if next.place.Local.IsValid() {
		next.reverse[next.place.DNS()] = kubeDNS
	}
	for key, s := range next.services {
		if here := next.place.Here(cmp.Or(s.Address, s.Lasting)); here.IsValid() {
			next.reverse[here] = key
		}
	}
	return next
}

// Translating returns a table that knows which lasting addresses the node's kernel translates. The map must not change.
func (t *Table) Translating(addresses map[netip.Addr][]netip.Addr) *Table {
	next := *t
	next.translated = addresses
	return &next
}

// Services lists those that the table knows.
func (t *Table) Services() []network.Service { return t.services.List() }

// Answer is what a name stands for.
type Answer struct {
	Ours  bool         // it is a name of the cluster; of others nothing is known here
	Known bool         // it is there, even if there is nothing of the kind that was asked for
	Addrs []netip.Addr // of both families
	Alias string       // a name elsewhere to be asked for instead
	Hosts []Host       // answers Server
}

// Host is where a port of a Service is found.
type Host struct {
	Name string
	Addr netip.Addr
	Port uint16
}

// Look answers for a name, without the dot at its end: web.shop.svc.cluster.local, or the name of a
// pod below that of its Service.
func (t *Table) Look(name string) Answer { return t.look(netip.Addr{}, name) }

func (t *Table) look(client netip.Addr, name string) Answer {
	rest, below := strings.CutSuffix(strings.ToLower(name), "."+Zone)
	if !below {
		return Answer{Ours: strings.EqualFold(name, Zone), Known: strings.EqualFold(name, Zone)}
	}
	labels := strings.Split(rest, ".")
	if len(labels) == 3 && labels[2] == "pod" { // 10-244-1-2.shop.pod is that address, whoever has it
		if a, err := netip.ParseAddr(strings.ReplaceAll(labels[0], "-", ".")); err == nil {
			return Answer{Ours: true, Known: true, Addrs: []netip.Addr{a}}
		}
	}
	if labels[len(labels)-1] != "svc" {
		return Answer{Ours: true, Known: labels[len(labels)-1] == "pod" && len(labels) < 3}
	}
	labels = labels[:len(labels)-1]
	switch len(labels) {
	case 0, 1: // svc, and a namespace: they are there if anything is below them
		return Answer{Ours: true, Known: len(labels) == 0 || t.has(labels[0])}
	case 2, 3:
		s, ok := t.named(labels[len(labels)-2:])
		switch {
		case !ok && len(labels) == 2: // this goes by the namespace, because a program may ask before its pod is known here
			a := t.anyOf(client, t.neighbours(labels[1], labels[0]))
			a.Ours = true
			return a
		case !ok:
			return Answer{Ours: true}
		case len(labels) == 3 && labels[0] == tasks && s.Project != "":
			return podsOf(s)
		case len(labels) == 3:
			return pod(s, labels[0])
		}
		return t.service(client, s)
	case 4: // _port._protocol.service.namespace
		s, ok := t.named(labels[2:])
		if !ok {
			return Answer{Ours: true}
		}
		return t.port(s, strings.TrimPrefix(labels[0], "_"), strings.TrimPrefix(labels[1], "_"))
	}
	return Answer{Ours: true}
}

// named finds the Service of the labels name and namespace. Neither can have an underscore, but the names in Compose
// files do: my_db finds my-db.
func (t *Table) named(labels []string) (*network.Service, bool) {
	key := [2]string{hyphens(labels[1]), hyphens(labels[0])}
	s, ok := t.services[key]
	if !ok && key == kubeDNS && t.place.Range.IsValid() {
		return &network.Service{
			Namespace: key[0], Name: key[1], Address: network.Place{Local: t.place.Range}.DNS(),
			Ports: []network.Port{{Name: "dns", Protocol: "UDP", Port: 53}, {Name: "dns-tcp", Protocol: "TCP", Port: 53}},
		}, true
	}
	return s, ok
}

func hyphens(name string) string { return strings.ReplaceAll(name, "_", "-") }

func (t *Table) has(namespace string) bool {
	for _, s := range t.services {
		if s.Namespace == namespace {
			return true
		}
	}
	return namespace == kubeDNS[0]
}

func (t *Table) service(client netip.Addr, s *network.Service) Answer {
	a := Answer{Ours: true, Known: true, Alias: s.External}
	switch {
	case s.External != "":
		if address, err := netip.ParseAddr(s.External); err == nil { // as CoreDNS does
			a.Alias, a.Addrs = "", []netip.Addr{address}
		}
	case s.Address.IsValid():
		if here := t.place.Here(s.Address); here.IsValid() {
			a.Addrs = []netip.Addr{here}
			for _, p := range s.Ports {
				a.Hosts = append(a.Hosts, Host{Of(s.Namespace, s.Name), here, uint16(p.Port)})
			}
		}
	case t.lastsFor(client, s):
		a.Addrs = []netip.Addr{t.place.Here(s.Lasting)}
	default:
		return podsOf(s)
	}
	return a
}

// podsOf answers for a Service without a head: the pods themselves, and as with CoreDNS no such name where none is ready.
func podsOf(s *network.Service) Answer {
	a := Answer{Ours: true, Known: slices.ContainsFunc(s.Endpoints, func(e network.Endpoint) bool { return e.Ready })}
	for _, e := range s.Endpoints {
		if published(&e) && !slices.Contains(a.Addrs, e.Address) {
			a.Addrs = append(a.Addrs, e.Address)
		}
		for _, port := range e.Ports { // peers of a database find each other so
			if published(&e) && port != 0 {
				a.Hosts = append(a.Hosts, Host{podName(s, &e), e.Address, uint16(port)})
			}
		}
	}
	return a
}

// published reports whether names lead to a pod: an address that only another host reaches may be that of another pod here.
func published(e *network.Endpoint) bool { return e.Ready && (!e.Far || e.Routed) }

// pod is the one that bears a name below that of a Service.
func pod(s *network.Service, host string) Answer {
	a := Answer{Ours: true}
	for _, e := range s.Endpoints {
		if (strings.EqualFold(e.Host, host) || dashed(e.Address) == host) && published(&e) {
			a.Known, a.Addrs = true, append(a.Addrs, e.Address)
		}
	}
	return a
}

// dashed is the name that CoreDNS gives a pod which has none.
func dashed(a netip.Addr) string { return dashes.Replace(a.String()) }

var dashes = strings.NewReplacer(".", "-", ":", "-")

// port lists where a named port of a Service is served.
func (t *Table) port(s *network.Service, name, protocol string) Answer {
	own := Of(s.Namespace, s.Name)
	for i, p := range s.Ports {
		if !strings.EqualFold(p.Name, name) || !strings.EqualFold(p.Protocol, protocol) {
			continue
		}
		a := Answer{Ours: true, Known: true}
		if here := t.place.Here(s.Address); here.IsValid() {
			a.Hosts = []Host{{own, here, uint16(p.Port)}}
			return a
		}
		for _, e := range s.Endpoints {
			if published(&e) && e.Ports[i] != 0 {
				a.Hosts = append(a.Hosts, Host{podName(s, &e), e.Address, uint16(e.Ports[i])})
			}
		}
		return a
	}
	return Answer{Ours: true}
}

func podName(s *network.Service, e *network.Endpoint) string {
	host := e.Host
	if host == "" {
		host = dashed(e.Address)
	}
	return host + "." + Of(s.Namespace, s.Name)
}

// Name is that of the Service that has an address here, or of the pod of a headless one; empty: none has it.
func (t *Table) Name(of netip.Addr) (name string) {
	if key, ok := t.reverse[of]; ok {
		return Of(key[0], key[1])
	}
	for _, s := range t.services {
		if s.Address.IsValid() {
			continue
		}
		for i := range s.Endpoints {
			if e := &s.Endpoints[i]; e.Address == of && published(e) {
				name = max(name, podName(s, e)) // of several always the same, and a host name before one of digits
			}
		}
	}
	return name
}
