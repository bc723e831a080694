package ingress

import (
	"cmp"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// forged are headers that only who is before a pod may set. ingress-nginx sends or removes them, and pods rely on it.
var forged = []string{
	"Forwarded", "Proxy", "Ssl-Client-Cert", "Ssl-Client-Dn", "Ssl-Client-Issuer-Dn", "Ssl-Client-Subject-Dn", "Ssl-Client-Verify",
}

// forgeable includes names with an underscore: many servers take X_Real_IP for X-Real-IP.
func forgeable(name string) bool { return slices.Contains(forged, name) || strings.Contains(name, "_") }

// outgoing makes the request that a pod gets. It is an httputil.ReverseProxy's Rewrite.
func outgoing(r *httputil.ProxyRequest) {
	e, out := exchangeOf(r.In.Context()), r.Out
	i := e.route.Ingress
	out.URL.Scheme, out.URL.Host = "http", address(i.Namespace, e.route.Rule.Service, e.port)
	if strings.HasSuffix(i.Options.Protocol, "S") {
		out.URL.Scheme = "https"
	}
	out.URL.RawQuery = r.In.URL.RawQuery // as it is, not as Go reads it
	e.rewrite(out.URL)
	out.Host = e.podHost(r.In)
	maps.DeleteFunc(out.Header, func(name string, _ []string) bool { return forgeable(name) })
	for _, f := range e.forwarded(r.In) {
		if out.Header[f.name] = []string{f.value}; f.value == "" {
			delete(out.Header, f.name)
		}
	}
}

func (e *exchange) rewrite(u *url.URL) {
	if to := e.route.Rewrite(u.Path); to != "" {
		u.Path, u.RawPath = to, ""
	}
}

func (e *exchange) podHost(r *http.Request) string {
	return cmp.Or(e.route.Ingress.Options.Host, r.Host)
}

// A field is a line of a header, its name in canonical form.
type field struct{ name, value string }

// forwarded tells a pod about its client, in place of what the client says under these names. Empty ones are left out.
func (e *exchange) forwarded(r *http.Request) [9]field {
	from, scheme := e.from.String(), "http"
	if e.secure {
		scheme = "https"
	}
	original := r.Header["X-Forwarded-For"]
	if original == nil {
		original = r.Header["X-Original-Forwarded-For"]
	}
	return [...]field{
		{"X-Request-Id", e.id}, {"X-Real-Ip", from}, {"X-Forwarded-For", from}, {"X-Original-Forwarded-For", strings.Join(original, ", ")},
		{"X-Forwarded-Host", r.Host}, {"X-Forwarded-Port", portOf(r)},
		{"X-Forwarded-Proto", scheme}, {"X-Forwarded-Scheme", scheme}, {"X-Scheme", scheme},
	}
}

// portOf is where a client connected to.
func portOf(r *http.Request) string {
	if at, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr); ok {
		return strconv.Itoa(at.Port)
	}
	return ""
}

// dropCORS removes a pod's CORS headers where the Ingress has its own: two of them are as good as none to a browser.
func (e *exchange) dropCORS(h http.Header) {
	if e.route.Ingress.Options.CORS != nil {
		for _, name := range corsHeaders {
			h.Del(name)
		}
	}
}

// incoming sees the answer of a pod before the client does. It is an httputil.ReverseProxy's ModifyResponse.
func incoming(r *http.Response) error {
	e := exchangeOf(r.Request.Context())
	e.dropCORS(r.Header)
	if both, ok := r.Body.(io.ReadWriteCloser); ok && r.StatusCode == http.StatusSwitchingProtocols {
		e.pod.answering(e.route.Ingress.Options.Read)
		r.Body = tunnel{both, e}
		return nil
	}
	e.pod.answering(0)
	r.Body = answer{r.Body, e}
	return nil
}
