package routes

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// webEntryPoints are the usual names for ports 80 and 443, each with whether it is the latter. Another one may be a port that only
// the LAN or a VPN reaches, and an Ingress would open the route to all.
var webEntryPoints = map[string]bool{
	"web": false, "http": false, "insecure": false, "websecure": true, "web-secure": true, "https": true, "secure": true,
}

// A section is the labels of one router, service or middleware, by the rest of their keys in lower case.
type section struct {
	of     *Service
	values map[string]string
	keys   map[string]string // as they are written
}

// traefik is the labels of a project. As under Traefik, a name means the same in all its containers.
type traefik struct {
	sections map[string]map[string]*section // by kind and name
	problems []Problem
}

var labelSyntax = regexp.MustCompile(`^traefik\.http\.(routers|services|middlewares)\.([^.]+)\.(.+)$`)

func readTraefik(services []Service) *traefik {
	t := &traefik{sections: map[string]map[string]*section{"routers": {}, "services": {}, "middlewares": {}}}
	for i := range services {
		s := &services[i]
		if strings.EqualFold(s.Labels["traefik.enable"], "false") {
			continue
		}
		for _, key := range slices.Sorted(maps.Keys(s.Labels)) {
			lower := strings.ToLower(key)
			switch parts := labelSyntax.FindStringSubmatch(lower); {
			case parts != nil:
				t.add(s, parts[1], parts[2], parts[3], key)
			case strings.HasPrefix(lower, "traefik.tcp.") || strings.HasPrefix(lower, "traefik.udp."):
				if strings.HasSuffix(lower, ".rule") || strings.HasSuffix(lower, ".entrypoints") {
					t.problems = append(t.problems, Problem{s.Name, key, "Traefik's TCP and UDP routes are ignored; publish the port"})
				}
			case strings.HasPrefix(lower, "traefik.") && strings.Contains(lower, "frontend.rule"):
				t.problems = append(t.problems, Problem{s.Name, key, "the labels of Traefik 1 are ignored; use --host, or write an Ingress"})
			}
		}
	}
	return t
}

func (t *traefik) add(s *Service, kind, name, field, key string) {
	if other := t.sections[kind][name]; other != nil && other.of != s && kind != "middlewares" {
		name += "@" + s.Name // each container has its own
	}
	if t.sections[kind][name] == nil {
		t.sections[kind][name] = &section{s, map[string]string{}, map[string]string{}}
	}
	t.sections[kind][name].values[field], t.sections[kind][name].keys[field] = strings.TrimSpace(s.Labels[key]), key
}

// find looks for a section by a name that may end in its provider. That of another provider is not in the labels.
func (t *traefik) find(kind, name string, from *Service) *section {
	name, provider, _ := strings.Cut(strings.ToLower(name), "@")
	if provider != "" && provider != "docker" && provider != "swarm" {
		return nil
	}
	return cmp.Or(t.sections[kind][name+"@"+from.Name], t.sections[kind][name])
}

func (t *traefik) routes() (all []Route) {
	for _, name := range slices.Sorted(maps.Keys(t.sections["routers"])) {
		router := t.sections["routers"][name]
		name, _, _ = strings.Cut(name, "@")
		found, why := t.routesOf(name, router)
		if all = append(all, found...); why != "" {
			key := cmp.Or(router.keys["rule"], slices.Min(slices.Collect(maps.Values(router.keys))))
			t.problems = append(t.problems, Problem{router.of.Name, key, "the route " + name + " is not served: " + why})
		}
	}
	return all
}

// routesOf returns the routes of a router, or says why it has none.
func (t *traefik) routesOf(name string, router *section) (all []Route, why string) {
	v := router.values
	if v["rule"] == "" {
		return nil, "it has no rule; use --host"
	}
	r := Route{Name: name, key: router.keys["rule"], priority: len(v["rule"]), Resolver: v["tls.certresolver"] != "", Settings: map[string]string{}}
	if priority, err := strconv.Atoi(v["priority"]); err == nil && priority != 0 {
		r.priority, r.chosen = priority, true
	}
	for field, value := range v {
		r.TLS = r.TLS || strings.HasPrefix(field, "tls") && !strings.EqualFold(value, "false")
	}
	refused := t.readEntryPoints(&r, list(strings.ToLower(v["entrypoints"])))
	if options := v["tls.options"]; options != "" && options != "default" { // they may ask for the client's certificate
		refused = append(refused, "the TLS options "+options)
	}
	if why := t.readBackend(&r, router); why != "" {
		return nil, why
	}
	matches, err := parseRule(v["rule"])
	if err != nil {
		return nil, err.Error()
	}
	for _, m := range matches {
		one, lacks := r, slices.Concat(refused, m.unknown)
		one.Host, one.Path, one.Exact, one.Settings = m.host, cmp.Or(m.path, "/"), m.exact, maps.Clone(r.Settings)
		for _, middleware := range list(v["middlewares"]) {
			if !t.apply(&one, middleware, router.of, chainMax) {
				lacks = append(lacks, "the middleware "+middleware)
			}
		}
		if one.Refused = strings.Join(lacks, " and "); one.Refused != "" && m.host == "" && m.path == "" {
			why = "holon cannot provide " + one.Refused // a refusal for all hosts and paths would guard nothing
			continue
		}
		all = append(all, one)
	}
	return all, why
}

func (t *traefik) readEntryPoints(r *Route, names []string) (refused []string) {
	plain := slices.ContainsFunc(names, func(name string) bool { secure, web := webEntryPoints[name]; return web && !secure })
	secure := slices.ContainsFunc(names, func(name string) bool { return webEntryPoints[name] })
	if len(names) > 0 && !plain && !secure {
		return []string{"the entry point " + strings.Join(names, ", ")}
	}
	r.TLS = r.TLS || secure && !plain
	return nil
}

// readBackend finds the service and the port of a router, or says why there is none.
func (t *traefik) readBackend(r *Route, router *section) (why string) {
	backend := &section{of: router.of}
	if name := router.values["service"]; name != "" {
		if backend = t.find("services", name, router.of); backend == nil && strings.Contains(name, "@") {
			return "it leads to " + name + ", which is Traefik's own"
		}
		backend = cmp.Or(backend, &section{of: router.of})
	} else {
		own := slices.DeleteFunc(slices.Collect(maps.Values(t.sections["services"])), func(s *section) bool { return s.of != router.of })
		if named := t.find("services", r.Name, router.of); len(own) > 1 && !slices.Contains(own, named) {
			return "its container has several services in its labels, and it names none"
		} else if len(own) > 1 {
			backend = named
		} else if len(own) == 1 {
			backend = own[0]
		}
	}
	port, named := parsePort(backend.values["loadbalancer.server.port"])
	switch {
	case !named && len(backend.of.Ports) == 0 && backend.of.Unseen:
		port = 80
		t.problems = append(t.problems, Problem{router.of.Name, r.key, "port 80 stands in for that of the image, which only 'up' can look at"})
	case !named && len(backend.of.Ports) == 0:
		return fmt.Sprintf("the port of %s is not known; add the label traefik.http.services.%s.loadbalancer.server.port", backend.of.Name, r.Name)
	case !named:
		port = backend.of.Ports[0]
	}
	if scheme := cmp.Or(backend.values["loadbalancer.server.scheme"], "http"); !r.speaks(scheme) {
		return "holon does not speak " + scheme
	}
	r.Service, r.Port = backend.of.Name, port
	return ""
}
