package names

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"holon/node/network"
)

// project is a Compose project.
type project struct{ namespace, name string }

// composed finds the project of each pod of this node that is in one. Every service of a project has a Service that lists
// all of its pods, ready or not.
func composed(services network.Services) map[netip.Addr]project {
	pods := map[netip.Addr]project{}
	for _, s := range services {
		if s.Project == "" {
			continue
		}
		for i := range s.Endpoints {
			e := &s.Endpoints[i]
			if _, taken := pods[e.Address]; e.Near == network.SameNode && (!taken || !e.Ending) { // an address is soon reused
				pods[e.Address] = project{s.Namespace, s.Project}
			}
		}
	}
	return pods
}

// LookFor is Look for the client at an address. A pod of a Compose project also finds its neighbours without a search domain,
// as under Docker: nginx and HAProxy ask for a name exactly as it is written.
func (t *Table) LookFor(client netip.Addr, name string) Answer {
	a := t.Look(name)
	p, composes := t.projects[client]
	if a.Ours || !composes {
		return a
	}
	name = strings.ToLower(name)
	if a = t.inProject(p, name); a.Ours {
		return a
	}
	dot := strings.LastIndexByte(name, '.')
	if dot < 0 {
		return a
	}
	host, domain := name[:dot], name[dot+1:]
	if strings.HasPrefix(domain, strings.ToLower(p.name)+"_") { // SERVICE.NETWORK
		return t.inProject(p, host)
	}
	if s, ok := t.named([]string{host, domain}); ok && s.Project != "" { // SERVICE.PROJECT
		return t.service(s)
	}
	return a
}

// inProject looks for a service, an alias or a container.
func (t *Table) inProject(p project, name string) (a Answer) {
	if s, ok := t.named([]string{name, p.namespace}); ok {
		a = t.service(s)
	}
	for _, s := range t.aliases[[2]string{p.namespace, name}] {
		more := t.service(s)
		a.Ours, a.Known, a.Addrs = true, a.Known || more.Known, append(a.Addrs, more.Addrs...)
	}
	if a.Ours {
		return a
	}
	return t.container(p, name)
}

// container looks for PROJECT-SERVICE-NUMBER, which older versions of Compose wrote with underscores.
func (t *Table) container(p project, name string) Answer {
	rest, ours := strings.CutPrefix(hyphens(name), hyphens(strings.ToLower(p.name))+"-")
	last := strings.LastIndexByte(rest, '-')
	if !ours || last < 0 {
		return Answer{}
	}
	number, err := strconv.Atoi(rest[last+1:])
	s, ok := t.named([]string{rest[:last], p.namespace})
	if err != nil || !ok || s.Project != p.name {
		return Answer{}
	}
	pods := slices.DeleteFunc(slices.Clone(s.Endpoints), func(e network.Endpoint) bool { return e.Ending })
	if number < 1 || number > len(pods) || !published(&pods[number-1]) {
		return Answer{Ours: true}
	}
	return Answer{Ours: true, Known: true, Addrs: []netip.Addr{pods[number-1].Address}}
}

// aliased lists the Services that have an alias, by namespace and alias.
func aliased(services network.Services) map[[2]string][]*network.Service {
	all := map[[2]string][]*network.Service{}
	for _, s := range services {
		for _, alias := range s.Aliases {
			key := [2]string{s.Namespace, strings.ToLower(alias)}
			all[key] = append(all[key], s)
		}
	}
	return all
}
