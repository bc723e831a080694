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

// tasks, before the name of a service, asks for its pods and not for its lasting address, as in Swarm.
const tasks = "tasks"

// LookFor is Look for the client at an address. A pod of a Compose project also finds its neighbours without a search domain,
// as under Docker: nginx and HAProxy ask for a name exactly as it is written.
func (t *Table) LookFor(client netip.Addr, name string) Answer {
	a := t.look(client, name)
	p, composes := t.projects[client]
	if a.Ours || !composes {
		return a
	}
	name = strings.ToLower(name)
	if a = t.inProject(client, p, name); a.Ours {
		return a
	}
	dot := strings.LastIndexByte(name, '.')
	if dot < 0 {
		return a
	}
	host, domain := name[:dot], name[dot+1:]
	if strings.HasPrefix(domain, strings.ToLower(p.name)+"_") { // SERVICE.NETWORK
		return t.inProject(client, p, host)
	}
	if s, ok := t.named([]string{domain, p.namespace}); ok && host == tasks {
		return podsOf(s)
	}
	if s, ok := t.named([]string{host, domain}); ok && s.Project != "" { // SERVICE.PROJECT
		return t.service(client, s)
	}
	return a
}

// lastsFor reports whether a client gets the lasting address of a Service. Its own pods do not: they listen on their name, or look for their peers.
func (t *Table) lastsFor(client netip.Addr, s *network.Service) bool {
	_, works := t.translated[t.place.Here(s.Lasting)]
	return works && !slices.ContainsFunc(s.Endpoints, func(e network.Endpoint) bool { return e.Address == client && e.Near == network.SameNode })
}

// inProject looks for a service, an alias, a container, or a service of another project on one of this one's networks.
func (t *Table) inProject(client netip.Addr, p project, name string) (a Answer) {
	services := t.aliases[[2]string{p.namespace, name}]
	if s, ok := t.named([]string{name, p.namespace}); ok {
		services = append([]*network.Service{s}, services...)
	}
	if a = t.anyOf(client, services); a.Ours {
		return a
	}
	if a = t.container(client, p, name); a.Ours {
		return a
	}
	return t.anyOf(client, t.neighbours(p.namespace, name))
}

// anyOf answers for a name that several Services have.
func (t *Table) anyOf(client netip.Addr, services []*network.Service) (a Answer) {
	for i, s := range services {
		more := t.service(client, s)
		if i == 0 {
			a = more
		} else {
			a.Known, a.Addrs = a.Known || more.Known, append(a.Addrs, more.Addrs...)
		}
	}
	return a
}

// neighbours finds the services of a name in other projects that have a network in common with those of a namespace.
// A name with dots is never one of them, or any project could stand in for a host on the internet.
func (t *Table) neighbours(namespace, name string) (found []*network.Service) {
	if strings.Contains(name, ".") || len(t.aliases[[2]string{namespace, name}]) > 0 {
		return nil
	}
	var joined, projects []string
	for _, s := range t.joining {
		if s.Namespace == namespace {
			joined, projects = append(joined, s.Networks...), append(projects, s.Project)
		}
	}
	for _, s := range t.joining {
		called := s.Name == hyphens(name) || slices.Contains(s.Aliases, name)
		other := !slices.Contains(projects, s.Project) // a second instance in another namespace has the same networks, and is no neighbour
		if called && other && slices.ContainsFunc(s.Networks, func(n string) bool { return slices.Contains(joined, n) }) {
			found = append(found, s)
		}
	}
	return found
}

// joining lists the Services that say which networks they are on.
func joining(services network.Services) (all []*network.Service) {
	for _, s := range services {
		if len(s.Networks) > 0 {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b *network.Service) int { return strings.Compare(a.Namespace, b.Namespace) })
	return all
}

// container looks for PROJECT-SERVICE-NUMBER, which older versions of Compose wrote with underscores.
func (t *Table) container(client netip.Addr, p project, name string) Answer {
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
	if number == 1 && len(pods) <= 1 && t.lastsFor(client, s) {
		return t.service(client, s)
	}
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
