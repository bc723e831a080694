package names

import (
	"net/netip"
	"slices"
	"strings"
)

// What resolvers accept, and kubelet therefore keeps.
const (
	serversMax     = 3
	searchesMax    = 32
	searchBytesMax = 2048
	domainBytesMax = 253
)

// Resolver is what a resolv.conf says.
type Resolver struct{ Servers, Searches, Options []string }

// ParseResolver reads a resolv.conf. Like the C library, it skips what it does not understand, and the last search or domain line counts.
func ParseResolver(text string) (r Resolver) {
	for line := range strings.Lines(text) {
		if comment := strings.IndexAny(line, "#;"); comment >= 0 {
			line = line[:comment]
		}
		words := strings.Fields(line)
		if len(words) < 2 {
			continue
		}
		switch words[0] {
		case "nameserver":
			if _, err := netip.ParseAddr(words[1]); err == nil {
				r.Servers = append(r.Servers, words[1])
			}
		case "search", "domain":
			r.Searches = nil
			for _, domain := range words[1:] {
				if domain = strings.TrimSuffix(domain, "."); domain != "" { // systemd-resolved writes "search ." for none
					r.Searches = append(r.Searches, domain)
				}
			}
		case "options":
			r.Options = append(r.Options, words[1:]...)
		}
	}
	return r
}

// With adds to a resolver as kubelet does: servers and domains are appended, an option replaces the one of its name, and what is
// beyond the limits is dropped.
func (r Resolver) With(more Resolver) (both Resolver) {
	for _, server := range slices.Concat(r.Servers, more.Servers) {
		if len(both.Servers) < serversMax && !slices.Contains(both.Servers, server) {
			both.Servers = append(both.Servers, server)
		}
	}
	length := -1 // of the domains with spaces between them
	for _, domain := range slices.Concat(r.Searches, more.Searches) {
		if len(domain) > domainBytesMax || slices.Contains(both.Searches, domain) {
			continue
		}
		if length += 1 + len(domain); len(both.Searches) == searchesMax || length > searchBytesMax {
			break
		}
		both.Searches = append(both.Searches, domain)
	}
	for _, option := range slices.Concat(r.Options, more.Options) {
		if i := slices.IndexFunc(both.Options, func(o string) bool { return optionName(o) == optionName(option) }); i >= 0 {
			both.Options[i] = option
		} else {
			both.Options = append(both.Options, option)
		}
	}
	return both
}

func optionName(option string) string {
	name, _, _ := strings.Cut(option, ":")
	return name
}
