package ingress

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
)

// The target of a request is its path and query. Package url would spell it anew, and turn %2F into a slash when it does.

// What nginx escapes in decoded text, besides spaces, control characters and bytes above ASCII.
const (
	unsafeInPath  = "#%?\"<>\\^`{|}"
	unsafeInQuery = unsafeInPath + "&+;"
)

func escape(text, unsafe string) string {
	return percentEncode(text, func(c byte) bool { return c <= ' ' || c > '~' || strings.IndexByte(unsafe, c) >= 0 })
}

// oneWord escapes only what cannot stand in a request line. HTTP/2 lets spaces through, and a pod might
// end the path at a '#' that was part of it when its rule was chosen.
func oneWord(target string) string {
	return percentEncode(target, func(c byte) bool { return c <= ' ' || c == 0x7f || c == '#' })
}

func percentEncode(text string, unsafe func(byte) bool) string {
	const hex = "0123456789ABCDEF"
	var out []byte
	done := 0
	for i := range len(text) {
		if c := text[i]; unsafe(c) {
			out, done = append(append(out, text[done:i]...), '%', hex[c>>4], hex[c&15]), i+1
		}
	}
	if out == nil {
		return text
	}
	return string(out) + text[done:]
}

// sentTarget is the path and query as the client wrote them.
func sentTarget(r *http.Request) string {
	target := r.RequestURI
	if !strings.HasPrefix(target, "/") { // http://host/path
		_, rest, _ := strings.Cut(target, "://")
		end := strings.IndexAny(rest, "/?")
		if end < 0 {
			return "/"
		}
		target = "/" + strings.TrimPrefix(rest[end:], "/")
	}
	return oneWord(target)
}

// podTarget is what a pod is asked for.
func (e *exchange) podTarget(r *http.Request) string {
	if e.route.rewrite == "" {
		return sentTarget(r)
	}
	path, query, hasQuery := strings.Cut(e.route.rewrite, "?")
	path = "/" + strings.TrimPrefix(escape(e.expand(path, r, ""), unsafeInPath), "/")
	if hasQuery {
		path += "?" + e.expand(query, r, unsafeInQuery)
	}
	return oneWord(withQuery(path, r.URL.RawQuery))
}

// withQuery adds the client's query to a rewritten target, unless that ends in a question mark.
func withQuery(target, query string) string {
	switch {
	case strings.HasSuffix(target, "?"):
		return strings.TrimSuffix(target, "?")
	case query == "":
		return target
	case strings.Contains(target, "?"):
		return target + "&" + query
	}
	return target + "?" + query
}

// absolute reports whether the value of an annotation names a scheme. nginx redirects to such a rewrite-target.
func absolute(target string) bool {
	target = strings.ToLower(target)
	return strings.HasPrefix(target, "http://") || strings.HasPrefix(target, "https://") ||
		strings.HasPrefix(target, "$scheme") || strings.HasPrefix(target, "${scheme}")
}

// location fills in where a client is sent.
func (e *exchange) location(to string, r *http.Request) string {
	path, query, hasQuery := strings.Cut(to, "?")
	if path = e.expand(path, r, unsafeInPath); !absolute(to) && !strings.HasPrefix(to, "//") {
		path = "/" + strings.TrimLeft(path, `/\`) // or a client could make it the name of another host
	}
	if hasQuery {
		path += "?" + e.expand(query, r, unsafeInQuery)
	}
	return path
}

// setTarget has net/http write a target as it is.
func setTarget(u *url.URL, target string) {
	path, query, hasQuery := strings.Cut(target, "?")
	u.Opaque, u.RawQuery, u.ForceQuery = path, query, hasQuery
	if strings.HasPrefix(path, "//") { // an opaque one would be taken for a host, so here some characters have to be escaped
		decoded, _ := url.PathUnescape(path)
		u.Opaque, u.Path, u.RawPath = "", cmp.Or(decoded, path), escape(path, "\"<>\\^`{|}")
	}
}
