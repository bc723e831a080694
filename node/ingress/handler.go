package ingress

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"holon/node/acme"
)

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	e := &exchange{
		ResponseWriter: w, client: http.NewResponseController(w), streams: r.ProtoMajor > 1, tunnels: &s.tunnels,
		id: requestID(r), origin: r.Header.Get("Origin"),
	}
	if e.conn, _ = r.Context().Value(connKey{}).(*clientConn); e.conn != nil && !e.streams {
		e.clientSpelling = e.conn.heard()
	}
	if r.ContentLength != 0 {
		// net/http wants to hear small bodies out before it answers in place of a pod. Those for pods have their own times.
		_ = e.client.SetReadDeadline(time.Now().Add(headerTimeout))
	}
	e.asker = s.askerOf(r, r.TLS != nil || e.conn != nil && e.conn.secure)
	defer s.done(e, r, time.Now())
	known := s.known.Load()
	page, challenged := acme.Page(r.URL.Path, known.accounts[plain(r.Host)])
	if !challenged {
		e.route = known.table.Match(r.Host, r.URL.Path)
	}
	switch {
	case !s.admit(e, r):
		e.turnAway()
	case challenged:
		e.Header().Set("Content-Type", "text/plain")
		e.Header().Set("X-Content-Type-Options", "nosniff")
		_, _ = io.WriteString(e, page)
	case e.route == nil: // the same words for all, so that nobody learns which hosts there are
		e.refuse(http.StatusNotFound, "No Ingress has a rule for this host and path.")
	default:
		s.answer(e, r)
	}
	if e.streams && e.bytes > 0 { // the client may let the rest wait, and has to be counted meanwhile
		_ = e.FlushError()
	}
	e.whole = true
}

// done runs even if the answer broke off, which net/http wants to hear of by a panic.
func (s *Server) done(e *exchange, r *http.Request, began time.Time) {
	if !e.tunnel {
		e.end()
	}
	if !e.whole && e.conn != nil && !r.ProtoAtLeast(1, 1) { // the end of the connection would pass for that of the answer
		reset(e.conn)
	}
	if e.seat.conn != nil {
		s.bounds.leave(&e.seat)
	}
	s.logAccess(e, r, began)
}

// answer goes through what the options of an Ingress want before a pod is asked.
func (s *Server) answer(e *exchange, r *http.Request) {
	o, rule := &e.route.Ingress.Options, e.route.Rule
	switch {
	case o.Refused != "":
		e.why = o.Refused
		e.refuse(http.StatusServiceUnavailable, "This address is closed: it asks for protection that it would not have here.")
	case rule.HTTPS && !e.secure:
		e.redirect("https://"+plain(r.Host)+s.cfg.HTTPSPort+sentTarget(r), http.StatusPermanentRedirect)
	case !admitted(e.from, o.Allow, o.Deny):
		e.refuse(http.StatusForbidden, fmt.Sprintf("%s may not come here.", e.from))
	case !s.limits.admit(e.route.Ingress, e.from, time.Now()):
		e.Header().Set("Retry-After", "1")
		e.refuse(http.StatusTooManyRequests, fmt.Sprintf("%s asks too often.", e.from))
	case o.AppRoot != "" && clean(r.URL.Path) == "/":
		e.redirect(e.location(o.AppRoot, r), http.StatusFound)
	case preflight(o.CORS, r):
		e.WriteHeader(http.StatusNoContent)
	case o.Redirect != "":
		e.redirect(e.location(o.Redirect, r), o.RedirectCode)
	case absolute(e.route.rewrite):
		e.redirect(withQuery(e.location(e.route.rewrite, r), r.URL.RawQuery), http.StatusFound)
	case o.BodyMax > 0 && r.ContentLength > o.BodyMax:
		e.refuse(http.StatusRequestEntityTooLarge, tooLarge(o.BodyMax))
	case rule.Service == "":
		e.refuse(http.StatusServiceUnavailable, sentence(cmp.Or(rule.Trouble, "this address leads to no Service")))
	case r.Method == http.MethodConnect:
		e.refuse(http.StatusMethodNotAllowed, "This is no proxy for other addresses.")
	default:
		s.ask(e, r)
	}
}

func (e *exchange) redirect(to string, status int) {
	e.Header().Set("Location", escape(to, ""))
	e.WriteHeader(status)
}

// admit counts a request; false: there is no room for it.
func (s *Server) admit(e *exchange, r *http.Request) bool {
	if e.conn == nil { // somebody else's server has it
		return true
	}
	size := len(r.RequestURI)
	for name, values := range r.Header {
		for _, value := range values {
			size += len(name) + len(value) + lineCost
		}
	}
	e.seat.conn, e.seat.weight, e.seat.client = e.conn, 1+size/headerUnit, network64(e.from)
	if e.route != nil {
		e.seat.service = [2]string{e.route.Ingress.Namespace, e.route.Rule.Service}
	}
	if !s.bounds.admit(&e.seat) {
		e.seat.conn = nil
	}
	return e.seat.conn != nil
}

// ask carries the request to a pod.
func (s *Server) ask(e *exchange, r *http.Request) {
	i, rule := e.route.Ingress, e.route.Rule
	e.to = backend{i.Namespace, rule.Service, rule.External, rule.Port}
	if rule.Alias[1] != "" {
		e.to.namespace, e.to.service = rule.Alias[0], rule.Alias[1]
	}
	if e.to.port == 0 {
		if e.to.port = s.cfg.Port(i.Namespace, rule.Service, rule.PortName); e.to.port == 0 {
			e.refuse(http.StatusServiceUnavailable,
				sentence(cmp.Or(rule.Trouble, fmt.Sprintf("there is no Service %s with a port called %s", rule.Service, rule.PortName))))
			return
		}
	}
	ctx, end := context.WithCancelCause(context.WithValue(r.Context(), exchangeKey{}, e))
	defer end(nil)
	e.pod.start(end, i.Options.Connect+i.Options.Read)
	defer e.pod.asking(0)
	r = r.WithContext(ctx) // a copy: net/http looks at the body of its own one
	if r.ContentLength != 0 {
		_ = e.client.EnableFullDuplex() // a pod may answer before it has heard all
		e.asking.Store(true)
		if i.Options.BodyMax > 0 {
			r.Body = http.MaxBytesReader(e.ResponseWriter, r.Body, i.Options.BodyMax)
		}
		r.Body = question{r.Body, e}
	}
	s.forward.ServeHTTP(e, r)
}
