package ingress

import (
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"holon/node/network"
)

var corsHeaders = []string{
	"Access-Control-Allow-Origin", "Access-Control-Allow-Credentials", "Access-Control-Allow-Methods", "Access-Control-Allow-Headers",
	"Access-Control-Expose-Headers", "Access-Control-Max-Age",
}

// allowed is what a browser is told of its origin; empty: that one may not read the answer.
func allowed(c *network.CORS, origin string) string {
	switch {
	case slices.Contains(c.Origins, "*"):
		return "*"
	case slices.ContainsFunc(c.Origins, func(listed string) bool { return sameOrigin(listed, origin) }):
		return origin
	}
	return ""
}

// share tells a browser that a page of another origin may read the answer, if it may. What a pod says of it is
// dropped: two headers are as good as none to a browser.
func share(c *network.CORS, origin string, h http.Header) {
	if c == nil {
		return
	}
	for _, name := range corsHeaders {
		delete(h, name)
	}
	if origin = allowed(c, origin); origin != "*" {
		h.Add("Vary", "Origin")
	}
	if origin == "" {
		return
	}
	for i, value := range []string{origin, "", c.Methods, c.Headers, c.Expose, strconv.Itoa(c.MaxAge)} {
		if value != "" {
			h.Set(corsHeaders[i], value)
		}
	}
	if c.Credentials {
		h.Set("Access-Control-Allow-Credentials", "true")
	}
}

var oneLabel = regexp.MustCompile(`^[A-Za-z0-9-]+$`)

// sameOrigin compares an origin with an allowed one, whose host may begin with a star for one label.
func sameOrigin(allowed, origin string) bool {
	scheme, domain, star := strings.Cut(allowed, "://*.")
	if !star {
		return strings.EqualFold(allowed, origin)
	}
	its, host, _ := strings.Cut(origin, "://")
	label, rest, _ := strings.Cut(host, ".")
	return oneLabel.MatchString(label) && strings.EqualFold(its, scheme) && strings.EqualFold(rest, domain)
}

// preflight reports whether a request is answered in place of a pod, as a browser's question whether it may ask at all.
func preflight(c *network.CORS, r *http.Request) bool {
	switch {
	case c == nil || r.Method != http.MethodOptions:
		return false
	case c.AllOptions:
		return allowed(c, r.Header.Get("Origin")) != ""
	}
	return r.Header.Get("Origin") != "" && r.Header.Get("Access-Control-Request-Method") != ""
}
