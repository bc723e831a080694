package services

import (
	"reflect"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/traffic/balance"
)

// given gathers what load balancers depend on besides Services. It reads nothing until it is asked, since most clusters have none.
type given struct {
	env     *step.Env
	roster  *roster.Roster
	catalog *catalog.Catalog
	pools   func() []*state.Pool

	stale bool
	rules balance.Rules
	nodes map[string]nodeFacts // by name, of the members whose status is known

	// Ingresses and their classes are plain records, which no part keeps decoded.
	web      map[state.Key]bool // nil: not listed yet
	webStale bool
}

// nodeFacts is what counts here of a node's status.
type nodeFacts struct {
	ip, server string
	live       bool
	state.Balancing
}

func newGiven(env *step.Env, ro *roster.Roster, cat *catalog.Catalog, pools func() []*state.Pool) given {
	return given{env: env, roster: ro, catalog: cat, pools: pools, stale: true, webStale: true}
}

func isWeb(key state.Key) bool {
	return key.Resource() == state.Ingresses || key.Resource() == state.IngressClasses
}

// follow takes one entry of the journal.
func (g *given) follow(ch *step.Change) {
	switch {
	case ch.Is(step.PlainRecordChanged|step.ObjectChanged) && isWeb(ch.Key):
		if g.stale, g.webStale = true, true; g.web != nil {
			g.web[ch.Key] = true
		}
	case ch.Is(step.PoolChanged | step.MemberChanged | step.ReachChanged | step.NameReassigned), ch.Key == defaults.ClusterKey:
		g.stale = true
	case ch.Is(step.StatusHeard) && !g.stale:
		now, _ := g.factsOf(ch.Node)
		g.stale = !reflect.DeepEqual(now, g.nodes[ch.Node])
	}
}

func (g *given) factsOf(name string) (f nodeFacts, known bool) {
	status := g.roster.Statuses.Of(name)
	if m, _ := g.roster.Member(name); status == nil || m.Left {
		return f, false
	}
	return nodeFacts{status.HostIP, status.Server, name == g.env.Node || g.roster.Live(name), status.Balancing}, true
}

// refresh reads everything again if anything may have changed, and reports whether it has.
func (g *given) refresh() (changed bool) {
	if !g.stale {
		return false
	}
	rules, nodes := balance.Rules{Pools: g.pools(), Ingresses: g.rules.Ingresses}, map[string]nodeFacts{}
	if g.webStale {
		rules.Ingresses = g.servesIngresses()
	}
	var record corev1.Namespace
	g.decode(defaults.ClusterKey, &record)
	rules.Configure(record.Annotations, g.catalog.Follows(defaults.LoadBalancersOnNodes))
	for name := range g.roster.Names() {
		if m, _ := g.roster.Member(name); !m.Left {
			rules.Own = append(rules.Own, meshPorts(m.Addrs)...)
		}
		if f, known := g.factsOf(name); known {
			nodes[name] = f
			rules.Own = appendPort(rules.Own, f.server[strings.LastIndexByte(f.server, ':')+1:])
			for _, port := range f.Web {
				rules.Web = append(rules.Web, int32(port))
			}
		}
	}
	rules.Own, rules.Web = sortedSet(rules.Own), sortedSet(rules.Web)
	changed = !reflect.DeepEqual(rules, g.rules) || !reflect.DeepEqual(nodes, g.nodes)
	g.rules, g.nodes, g.stale, g.webStale = rules, nodes, false, false
	return changed
}

func sortedSet(ports []int32) []int32 {
	slices.Sort(ports)
	return slices.Compact(ports)
}

// meshPorts reads the ports of addresses such as /ip4/192.0.2.1/udp/6474/quic-v1.
func meshPorts(addrs []string) (ports []int32) {
	for _, addr := range addrs {
		if parts := strings.Split(addr, "/"); len(parts) > 4 && (parts[3] == "tcp" || parts[3] == "udp") {
			ports = appendPort(ports, parts[4])
		}
	}
	return ports
}

func appendPort(ports []int32, text string) []int32 {
	if n, err := strconv.ParseUint(text, 10, 16); err == nil {
		return append(ports, int32(n))
	}
	return ports
}

func (g *given) decode(key state.Key, into any) bool {
	object, ok, err := state.DecodeObject(g.env.Records.Record(key))
	return ok && err == nil && state.Convert(object.Value, into) == nil
}

// servesIngresses reports whether any Ingress is of a class that holon serves. Those of a user's own controller do not count.
func (g *given) servesIngresses() bool {
	if g.web == nil {
		g.web = map[state.Key]bool{}
		for _, key := range g.env.Records.Keys() {
			if isWeb(key) {
				g.web[key] = true
			}
		}
	}
	var classes []*networkingv1.IngressClass
	var ingresses []state.Key
	for _, key := range step.SortedKeys(g.web) {
		switch class := new(networkingv1.IngressClass); {
		case g.env.Records.Record(key).Live() == nil:
			delete(g.web, key)
		case key.Resource() == state.Ingresses:
			ingresses = append(ingresses, key)
		case g.decode(key, class):
			_, _, class.Name = key.Split()
			classes = append(classes, class)
		}
	}
	return slices.ContainsFunc(ingresses, func(key state.Key) bool {
		var o networkingv1.Ingress
		g.decode(key, &o) // one that cannot be read counts as holon's
		ours, _ := state.ServesIngress(classes, state.IngressClassOf(&o))
		return ours
	})
}
