package ingress

import (
	"cmp"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// asker is who sends a request, and how. Proxies before this node know it better, if they are trusted.
type asker struct {
	from    netip.Addr
	secure  bool
	host    string // as the client named it
	port    string // that it connected to
	proxied bool
}

func (a *asker) scheme() string {
	if a.secure {
		return "https"
	}
	return "http"
}

func (s *Server) askerOf(r *http.Request, secure bool) asker {
	a := asker{from: addressOf(r.RemoteAddr), secure: secure, host: r.Host}
	if at, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr); ok {
		a.port = strconv.Itoa(at.Port)
	}
	if a.proxied = s.trusts(a.from); !a.proxied {
		return a
	}
	if scheme := first(r.Header, "X-Forwarded-Proto"); scheme != "" {
		a.secure, a.port = false, "80"
		if strings.EqualFold(scheme, "https") || strings.EqualFold(scheme, "wss") {
			a.secure, a.port = true, "443"
		}
	}
	a.host, a.port = cmp.Or(first(r.Header, "X-Forwarded-Host"), a.host), cmp.Or(first(r.Header, "X-Forwarded-Port"), a.port)
	// Each proxy appends its own client. What stands before the first stranger may be made up.
	hops := strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")
	for _, hop := range slices.Backward(hops) {
		from := addressOf(strings.TrimSpace(hop))
		if !from.IsValid() {
			break
		}
		if a.from = from; !s.trusts(from) {
			break
		}
	}
	return a
}

// first is what the outermost of several proxies has said.
func first(h http.Header, name string) string {
	value, _, _ := strings.Cut(h.Get(name), ",")
	return strings.TrimSpace(value)
}

// addressOf reads an address with or without a port, in the form that ranges are compared with; zero: it is none.
func addressOf(text string) netip.Addr {
	at, err := netip.ParseAddrPort(text)
	a := at.Addr()
	if err != nil {
		a, _ = netip.ParseAddr(text)
	}
	return a.Unmap().WithZone("")
}

func (s *Server) trusts(a netip.Addr) bool { return holds(s.place.Load().Web.Proxies, a) }

func holds(all []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(all, func(p netip.Prefix) bool { return p.Contains(a) })
}

func admitted(from netip.Addr, allow, deny []netip.Prefix) bool {
	return !holds(deny, from) && (len(allow) == 0 || holds(allow, from))
}
