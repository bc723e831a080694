package ingress

import (
	"cmp"
	"maps"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
)

// forged are headers that only who is before a pod may set. ingress-nginx sends or removes them, and pods rely on it.
var forged = []string{
	"Proxy", "Ssl-Client-Cert", "Ssl-Client-Dn", "Ssl-Client-Issuer-Dn", "Ssl-Client-Subject-Dn", "Ssl-Client-Verify",
}

// forgeable includes names with an underscore: many servers take X_Real_IP for X-Real-IP.
func forgeable(name string) bool { return slices.Contains(forged, name) || strings.Contains(name, "_") }

// outgoing makes the request that a pod gets. It is an httputil.ReverseProxy's Rewrite.
func outgoing(r *httputil.ProxyRequest) {
	e, out := exchangeOf(r.In.Context()), r.Out
	out.URL.Scheme, out.URL.Host = "http", e.to.address()
	if strings.HasSuffix(e.protocol(), "S") {
		out.URL.Scheme = "https"
	}
	setTarget(out.URL, e.podTarget(r.In))
	out.Host = e.podHost(r.In)
	if strings.EqualFold(out.Header.Get("Upgrade"), "h2c") { // the requests in such a tunnel would get past all rules
		out.Header.Del("Upgrade")
		out.Header.Del("Connection")
	}
	e.podHeader(out.Header, r.In)
}

// podHeader makes a pod's header of one that has nothing about the client's connection any more.
func (e *exchange) podHeader(h http.Header, r *http.Request) {
	own := e.forwarded(r)
	maps.DeleteFunc(h, func(name string, _ []string) bool {
		return forgeable(name) || slices.ContainsFunc(own[:], func(f field) bool { return strings.EqualFold(f.name, name) })
	})
	e.clientSpelling.restore(h)
	for _, f := range own {
		if f.value != "" {
			h[f.name] = []string{f.value}
		}
	}
}

func (e *exchange) podHost(r *http.Request) string {
	return cmp.Or(e.expand(e.route.Ingress.Options.Host, r, unsafeInPath), r.Host)
}

// protocol is what the pod is spoken to in.
func (e *exchange) protocol() string {
	if p := e.route.Ingress.Options.Protocol; p != "AUTO_HTTP" {
		return p
	}
	if e.conn != nil && e.conn.secure {
		return "HTTPS"
	}
	return "HTTP"
}

// A field is a line of a header.
type field struct{ name, value string }

// forwarded tells a pod about its client, in place of what the client says under these names. Empty ones are left out.
func (e *exchange) forwarded(r *http.Request) [12]field {
	said := func(name, otherwise string) string {
		return cmp.Or(strings.Join(r.Header[name], ", "), strings.Join(r.Header[otherwise], ", "))
	}
	from, scheme, standard := e.from.String(), e.scheme(), ""
	if e.proxied {
		standard = said("Forwarded", "")
	}
	return [...]field{
		{"X-Request-ID", e.id}, {"X-Real-IP", from}, {"X-Forwarded-For", from}, {"X-Forwarded-Host", e.host}, {"X-Forwarded-Port", e.port},
		{"X-Forwarded-Proto", scheme}, {"X-Forwarded-Scheme", scheme}, {"X-Scheme", scheme}, {"Forwarded", standard},
		{"X-Original-Forwarded-For", said("X-Forwarded-For", "X-Original-Forwarded-For")},
		{"X-Original-Forwarded-Host", said("X-Forwarded-Host", "X-Original-Forwarded-Host")},
		{"Proxy-Authorization", said("Proxy-Authorization", "")}, // it is for a pod: nobody here has asked for it
	}
}

// incoming sees the answer of a pod before the client does. It is an httputil.ReverseProxy's ModifyResponse.
func incoming(r *http.Response) error {
	e := exchangeOf(r.Request.Context())
	if e.link != nil {
		e.podSpelling = e.link.spelled.spelling()
	}
	if r.StatusCode == http.StatusSwitchingProtocols {
		return e.join(r)
	}
	e.pod.answering(0)
	r.Body = answer{r.Body, e}
	return nil
}
