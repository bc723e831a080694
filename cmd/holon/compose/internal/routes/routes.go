// Package routes reads the HTTP routes that a Compose file declares for Traefik, in labels, and for nginx-proxy, in variables.
// It only computes.
//
// What a route protects must stay protected. So a route with a middleware or a condition that an Ingress cannot express is
// not dropped, which would let a wider route serve its path, but kept as Refused.
package routes

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Service is what is read of one.
type Service struct {
	Name                string
	Labels, Environment map[string]string
	Ports               []int32 // on which it is known to listen, in order
	Unseen              bool    // its image has not been looked at, and may name some
}

// Route leads a host and a path to a port of a service.
type Route struct {
	Name       string // of its router
	Host, Path string // an empty host stands for all
	Exact      bool   // else Path is a prefix
	Service    string
	Port       int32
	TLS        bool
	Resolver   bool              // it asks for a certificate from an ACME server
	Settings   map[string]string // annotations of ingress-nginx, without their prefix
	Refused    string            // what it asks for and cannot have

	key      string // the label that has its rule
	priority int
	chosen   bool // the priority is not the default one
}

// Like reports whether two routes can be rules of one Ingress.
func (r *Route) Like(o *Route) bool {
	return r.TLS == o.TLS && r.Resolver == o.Resolver && r.Refused == o.Refused && maps.Equal(r.Settings, o.Settings)
}

// Problem is a label or a variable that is not honoured.
type Problem struct{ Service, Key, Text string }

// Read returns the routes of a project, each host and path once.
func Read(services []Service) ([]Route, []Problem) {
	t := readTraefik(services)
	all := t.routes()
	for i := range services {
		all = append(all, virtualHosts(&services[i])...)
	}
	all = merge(all)
	for i := range all {
		if r := &all[i]; r.Refused != "" {
			p := Problem{r.Service, r.key, "the route " + r.Name + " answers 503, because holon cannot provide " + r.Refused + "; write an Ingress for it"}
			t.problems = append(t.problems, p)
		}
	}
	return all, slices.Compact(t.problems)
}

// merge drops the routes that Traefik would never choose. Of a pair for HTTP and HTTPS the second stays, and an Ingress sends
// the clients of the first there.
func merge(all []Route) (kept []Route) {
	rank := func(is bool) int { return map[bool]int{true: -1}[is] }
	slices.SortStableFunc(all, func(a, b Route) int {
		return cmp.Or(rank(a.TLS)-rank(b.TLS), b.priority-a.priority, rank(a.Refused != "")-rank(b.Refused != ""))
	})
	for _, r := range all {
		hidden := slices.ContainsFunc(kept, func(o Route) bool {
			same := o.Path == r.Path && o.Exact == r.Exact
			covers := !o.Exact && strings.HasPrefix(r.Path, strings.TrimSuffix(o.Path, Rest)) && o.priority > r.priority && (o.chosen || r.chosen || o.Refused != "")
			return o.Host == r.Host && (same || covers)
		})
		if !hidden {
			kept = append(kept, r)
		}
	}
	slices.SortStableFunc(kept, func(a, b Route) int { return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.Path, b.Path)) })
	return kept
}

// privateRanges are those that nginx-proxy admits to an internal host.
const privateRanges = "127.0.0.0/8,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16"

// virtualHosts reads the variables of nginx-proxy.
func virtualHosts(s *Service) (all []Route) {
	env := s.Environment
	r := Route{Name: "virtual-host", key: "VIRTUAL_HOST", Path: cmp.Or(env["VIRTUAL_PATH"], "/"), Service: s.Name, Port: 80, Settings: map[string]string{}}
	if port, ok := parsePort(env["VIRTUAL_PORT"]); ok {
		r.Port = port
	} else if len(s.Ports) == 1 {
		r.Port = s.Ports[0]
	}
	if env["NETWORK_ACCESS"] == "internal" {
		r.Settings["allowlist-source-range"] = privateRanges
	}
	switch protocol := cmp.Or(env["VIRTUAL_PROTO"], "http"); {
	case env["VIRTUAL_DEST"] != "":
		r.Refused = "VIRTUAL_DEST"
	case !strings.HasPrefix(r.Path, "/"):
		r.Refused, r.Path = "the pattern in VIRTUAL_PATH", "/"
	case !r.speaks(protocol):
		r.Refused = "the protocol " + protocol
	}
	for host := range strings.SplitSeq(env["VIRTUAL_HOST"], ",") {
		if r.Host = strings.ToLower(strings.TrimSpace(host)); isHost(r.Host) {
			r.TLS = slices.Contains(list(strings.ToLower(env["LETSENCRYPT_HOST"])), r.Host)
			r.Resolver = r.TLS
			all = append(all, r)
		}
	}
	return all
}

// speaks notes the protocol of a route's containers, and reports whether an Ingress has it.
func (r *Route) speaks(protocol string) bool {
	name, known := map[string]string{"http": "", "https": "HTTPS", "h2c": "GRPC", "grpc": "GRPC", "grpcs": "GRPCS"}[strings.ToLower(protocol)]
	if name != "" {
		r.Settings["backend-protocol"] = name
	}
	return known
}

func parsePort(text string) (int32, bool) {
	port, err := strconv.ParseUint(strings.TrimSpace(text), 10, 16)
	return int32(port), err == nil && port != 0
}

// list splits a value at its commas.
func list(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' })
}
