package ingress

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"holon/node/network"
)

// Table finds the rule of a request. It never changes; a nil one has no rules.
//
//  1. The host decides first: its own name, else the star of its domain, else what is for any host.
//  2. Then the path: an exact rule, else the longest one that fits.
//  3. Else the default backend of the host, else that of any host.
type Table struct {
	hosts map[string]*paths
}

// Route is where a request goes.
type Route struct {
	Ingress *network.Ingress
	Rule    *network.HTTPRule

	pattern *pattern // of a Regexp or Beginning; a pointer keeps Route comparable
	rewrite string   // empty: paths stay as they are
}

// paths are the rules of one host.
type paths struct {
	exact    map[string]*Route
	prefixes map[string]*Route // without a slash at the end
	patterns []*Route          // the longest first
	rest     *Route
}

// NewTable makes a table of what Compile made. Of equal rules the first counts.
func NewTable(all []network.Ingress) *Table {
	t := &Table{hosts: map[string]*paths{}}
	for i := range all {
		for j := range all[i].Rules {
			t.add(&Route{Ingress: &all[i], Rule: &all[i].Rules[j]})
		}
	}
	for _, p := range t.hosts {
		slices.SortStableFunc(p.patterns, func(a, b *Route) int { // as ingress-nginx orders them
			return cmp.Or(cmp.Compare(len(b.Rule.Path), len(a.Rule.Path)), cmp.Compare(b.Rule.Path, a.Rule.Path))
		})
	}
	return t
}

func (t *Table) add(r *Route) {
	p := t.hosts[r.Rule.Host]
	if p == nil {
		p = &paths{exact: map[string]*Route{}, prefixes: map[string]*Route{}}
		t.hosts[r.Rule.Host] = p
	}
	// ingress-nginx changes nothing either where a rule's path is the target.
	if target := r.Ingress.Options.Rewrite; target != r.Rule.Path && r.Rule.Match != network.PathDefault {
		r.rewrite = target
	}
	switch r.Rule.Match {
	case network.PathExact:
		addFirst(p.exact, r.Rule.Path, r)
	case network.PathPrefix:
		addFirst(p.prefixes, strings.TrimRight(r.Rule.Path, "/"), r)
	case network.PathBeginning:
		r.pattern = beginning(r.Rule.Path)
		p.patterns = append(p.patterns, r)
	case network.PathRegexp:
		var err error
		if r.pattern, err = newPattern(r.Rule.Path); err == nil { // Compile has seen to it
			p.patterns = append(p.patterns, r)
		}
	case network.PathDefault:
		if p.rest == nil {
			p.rest = r
		}
	}
}

func addFirst(to map[string]*Route, key string, r *Route) {
	if to[key] == nil {
		to[key] = r
	}
}

// Match finds the rule for the host and the path that a client names; nil: there is none.
func (t *Table) Match(host, path string) *Route {
	if t == nil {
		return nil
	}
	if p := t.of(plain(host)); p != nil {
		if r := p.match(clean(path)); r != nil {
			return r
		}
	}
	if p := t.hosts[""]; p != nil {
		return p.rest
	}
	return nil
}

// of finds the rules of a host.
func (t *Table) of(host string) *paths {
	if p := t.hosts[host]; p != nil {
		return p
	}
	if p := t.hosts[wildcard(host)]; p != nil {
		return p
	}
	return t.hosts[""]
}

// Knows reports whether there are rules for a host, whatever the path.
func (t *Table) Knows(host string) bool { return t != nil && t.of(plain(host)) != nil }

// Hosts lists the names that there are rules for.
func (t *Table) Hosts() []string {
	if t == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t.hosts)), func(h string) bool { return h == "" })
}

func (p *paths) match(path string) *Route {
	if r := p.exact[path]; r != nil {
		return r
	}
	best := p.longest(path)
	for _, r := range p.patterns {
		if best != nil && len(best.Rule.Path) >= len(r.Rule.Path) {
			break
		}
		if groups, err := r.pattern.match(path); err != nil { // the next rule might open what this one guards
			return &Route{Ingress: r.Ingress, Rule: &network.HTTPRule{Trouble: "the path takes too long to compare with a regular expression"}}
		} else if groups != nil {
			return r
		}
	}
	return cmp.Or(best, p.rest)
}

// longest finds the rule with most elements of the path.
func (p *paths) longest(path string) *Route {
	for rest := strings.TrimSuffix(path, "/"); ; rest = rest[:strings.LastIndexByte(rest, '/')] {
		if r := p.prefixes[rest]; r != nil || rest == "" {
			return r
		}
	}
}

// Rewrite is the path that pods hear in place of the client's, as far as it follows from that alone; empty: they hear that one.
func (r *Route) Rewrite(path string) string {
	if r.rewrite == "" {
		return ""
	}
	return "/" + strings.TrimPrefix(fill(r.rewrite, func(name string) string { return r.group(name, path) }), "/")
}

// group is the value of a variable from $1 to $9.
func (r *Route) group(name, path string) string {
	if r.pattern != nil && isGroup(name) {
		if groups, _ := r.pattern.match(clean(path)); int(name[0]-'0') < len(groups) {
			return groups[name[0]-'0']
		}
	}
	return ""
}

// plain is the host of a request without port, in lower case.
func plain(host string) string {
	if end := strings.IndexByte(host, ']'); end > 0 {
		return host[:end+1]
	}
	host, _, _ = strings.Cut(host, ":")
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// clean is a path as pods will read it: one that leads out of a rule's path again must not pass for it.
func clean(p string) string {
	if !strings.HasPrefix(p, "/") {
		p = "/" + p
	}
	if !strings.Contains(p, "//") && !strings.Contains(p, "/.") {
		return p
	}
	cleaned := path.Clean(p)
	if last := p[strings.LastIndexByte(p, '/')+1:]; cleaned != "/" && (last == "" || last == "." || last == "..") {
		cleaned += "/"
	}
	return cleaned
}
