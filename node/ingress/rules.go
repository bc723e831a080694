package ingress

import (
	"cmp"
	"errors"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"holon/node/acme"
	"holon/node/network"
)

// ruleKey is the same for two rules that no request tells apart.
type ruleKey struct {
	host  string
	match network.PathMatch
	path  string
}

func keyOf(r *network.HTTPRule) ruleKey {
	path := r.Path
	if r.Match == network.PathPrefix {
		path = strings.TrimRight(path, "/")
	}
	return ruleKey{r.Host, r.Match, path}
}

func (k ruleKey) String() string {
	host := cmp.Or(k.host, "any host")
	if k.match == network.PathDefault {
		return "the default backend of " + host
	}
	return host + cmp.Or(k.path, "/")
}

// Place says in words which requests a rule is for.
func Place(r *network.HTTPRule) string { return keyOf(r).String() }

// eachPath visits the paths of an Ingress. A rule without any sends all its requests to the default backend.
func eachPath(o *networkingv1.Ingress, visit func(host string, path *networkingv1.HTTPIngressPath)) {
	for _, rule := range o.Spec.Rules {
		for i := 0; rule.HTTP != nil && i < len(rule.HTTP.Paths); i++ {
			visit(strings.ToLower(rule.Host), &rule.HTTP.Paths[i])
		}
	}
}

// survey notes what an Ingress means for the rules of other Ingresses.
func (c *compiler) survey(o *networkingv1.Ingress, w *wishes) {
	for _, cert := range certificatesOf(o) {
		for _, host := range cert.Hosts {
			c.secured[host] = true
		}
	}
	eachPath(o, func(host string, path *networkingv1.HTTPIngressPath) {
		if c.AsNginx && !w.canary && w.makesRegexp(path) {
			c.regexpHosts[host] = true
		}
		if typeOf(path) == networkingv1.PathTypeExact {
			c.exact[host+path.Path] = true
		}
	})
}

func (w *wishes) makesRegexp(path *networkingv1.HTTPIngressPath) bool {
	return w.regexps || w.Rewrite != "" && w.Rewrite != cmp.Or(path.Path, "/")
}

// rules lists what an Ingress leads where, but for what another one has already.
func (c *compiler) rules(o *networkingv1.Ingress, w *wishes) (all []network.HTTPRule) {
	add := func(r network.HTTPRule, to *networkingv1.IngressBackend) {
		// An ACME client of the user's own has to be reached before there is a certificate.
		r.HTTPS = (w.forceHTTPS || w.https && c.hasCertificate(r.Host)) && !strings.HasPrefix(r.Path+"/", acme.Path)
		if c.take(o, keyOf(&r)) {
			c.lead(o, w, &r, to)
			all = append(all, r)
		}
	}
	eachPath(o, func(host string, path *networkingv1.HTTPIngressPath) {
		r, to := network.HTTPRule{Host: host}, &path.Backend
		if r.Match, r.Path = c.compared(host, path, w); r.Match == network.PathRegexp {
			if _, err := newPattern(r.Path); err != nil {
				// Were it left out, a wider rule could open what this Ingress guards.
				literal := r.Path[:strings.IndexAny(r.Path, special)]
				c.report(o, Invalid, "%s%s has %q, which nothing here reads: what begins with %s is not served", host, r.Path, unread(err), literal)
				r.Path, to = regexp.QuoteMeta(literal), nowhere
			}
		}
		add(r, to)
	})
	for _, host := range hostsOf(o) {
		if to := o.Spec.DefaultBackend; to != nil {
			add(network.HTTPRule{Host: host, Match: network.PathDefault}, to)
		}
		// ingress-nginx redirects the root of the host even if the Ingress has other paths only.
		root := network.HTTPRule{Host: host, Match: network.PathExact, Path: "/"}
		if c.AsNginx && w.AppRoot != "" && !slices.ContainsFunc(all, func(r network.HTTPRule) bool { return r.Host == host && r.Path == "/" }) {
			add(root, nowhere)
		}
	}
	return all
}

// take gives a rule to an Ingress, unless one has it.
func (c *compiler) take(o *networkingv1.Ingress, key ruleKey) bool {
	switch self := o.Namespace + "/" + o.Name; c.taken[key] {
	case "":
		c.taken[key] = self
		return true
	case self:
		c.report(o, Invalid, "%s is there twice: the first counts", key)
	default:
		c.report(o, Taken, "%s belongs to the Ingress %s, which is older", key, c.taken[key])
	}
	return false
}

// lead fills in where a rule leads.
func (c *compiler) lead(o *networkingv1.Ingress, w *wishes, r *network.HTTPRule, to *networkingv1.IngressBackend) {
	if to.Service == nil {
		c.report(o, Invalid, "%s leads to no Service: only those are served", keyOf(r))
		return
	}
	r.Service, r.Port, r.PortName = to.Service.Name, to.Service.Port.Number, to.Service.Port.Name
	if redirects := w.Redirect != "" || absolute(w.Rewrite); c.Services != nil && to != nowhere && !redirects {
		if r.Trouble = c.Services.resolve(o.Namespace, r); r.Trouble != "" {
			c.report(o, NoBackend, "%s", r.Trouble)
		}
	}
}

var nowhere = &networkingv1.IngressBackend{Service: &networkingv1.IngressServiceBackend{}}

// special are the characters that make a path a regular expression where there may be some. A dot alone does not.
const special = `()[]{}*+?|^$\`

func typeOf(path *networkingv1.HTTPIngressPath) networkingv1.PathType {
	if path.PathType == nil {
		return networkingv1.PathTypeImplementationSpecific
	}
	return *path.PathType
}

// compared says how a path is compared with those of requests.
func (c *compiler) compared(host string, path *networkingv1.HTTPIngressPath, w *wishes) (network.PathMatch, string) {
	text, kind := cmp.Or(path.Path, "/"), typeOf(path)
	open := !strings.HasSuffix(text, "/")
	switch ownRegexp := !c.AsNginx && (w.regexps || w.Rewrite != "") && strings.ContainsAny(text, special); {
	case c.regexpHosts[host] && kind == networkingv1.PathTypePrefix && open && c.exact[host+text] && !w.makesRegexp(path):
		return network.PathRegexp, text + "/" // leaves the bare path to the exact rule
	case c.regexpHosts[host]: // whatever its type, and whichever Ingress has asked for it
		return network.PathRegexp, text
	case ownRegexp && kind == networkingv1.PathTypeExact:
		return network.PathRegexp, text + "$"
	case ownRegexp:
		return network.PathRegexp, text
	case kind == networkingv1.PathTypeExact:
		return network.PathExact, text
	case c.AsNginx && kind == networkingv1.PathTypeImplementationSpecific && open:
		return network.PathBeginning, text
	}
	return network.PathPrefix, text
}

// unread is the part of a regular expression that an error is about.
func unread(err error) string {
	var wrong *syntax.Error
	if errors.As(err, &wrong) {
		return strings.TrimPrefix(wrong.Expr, "(?i)^")
	}
	return err.Error()
}

func (c *compiler) hasCertificate(host string) bool {
	return c.secured[host] || c.secured[wildcard(host)]
}

// wildcard is the host with a star in place of its first label.
func wildcard(host string) string {
	_, rest, _ := strings.Cut(host, ".")
	return "*." + rest
}
