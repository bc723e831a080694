package routes

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// chainMax bounds how deeply chains of middlewares are followed.
const chainMax = 8

// Rest ends the Path of a route whose prefix is stripped, which is then a regular expression.
const Rest = "/?(.*)"

// apply gives a route what a middleware does, and reports whether an Ingress can do all of that.
func (t *traefik) apply(r *Route, name string, from *Service, depth int) bool {
	m := t.find("middlewares", name, from)
	if m == nil || depth == 0 {
		return false
	}
	for _, field := range slices.Sorted(maps.Keys(m.values)) {
		if !t.applyField(r, m, field, depth) {
			return false
		}
	}
	return true
}

func (t *traefik) applyField(r *Route, m *section, field string, depth int) bool {
	value := m.values[field]
	// Two middlewares that set the same would both apply under Traefik, and here only one can.
	set := func(setting, text string) bool {
		earlier := cmp.Or(r.Settings[setting], text)
		r.Settings[setting] = text
		return earlier == text
	}
	switch kind, _, _ := strings.Cut(field, "."); field {
	case "chain.middlewares":
		return !slices.ContainsFunc(list(value), func(name string) bool { return !t.apply(r, name, m.of, depth-1) })
	case "ipallowlist.sourcerange", "ipwhitelist.sourcerange":
		return value != "" && set("allowlist-source-range", strings.Join(list(value), ","))
	case "redirectscheme.scheme", "headers.customrequestheaders.x-forwarded-proto":
		r.TLS = true // which redirects, and then that header is true
		return value == "https"
	case "headers.sslredirect":
		r.TLS = r.TLS || value == "true"
		return true
	case "redirectscheme.permanent", "stripprefix.forceslash", "buffering.memrequestbodybytes", "buffering.memresponsebodybytes":
		return true
	case "redirectscheme.port":
		return value == "443"
	case "buffering.maxrequestbodybytes":
		return set("proxy-body-size", value)
	case "ratelimit.average":
		return set("limit-rps", value)
	case "stripprefix.prefixes":
		prefix := strings.TrimSuffix(r.Path, "/")
		if r.Exact || !slices.Contains(list(value), prefix) && !slices.Contains(list(value), prefix+"/") {
			return false
		}
		r.Path = regexp.QuoteMeta(prefix) + Rest
		return set("rewrite-target", "/$1")
	default:
		return kind == "compress" || kind == "retry" // clients see no difference
	}
}
