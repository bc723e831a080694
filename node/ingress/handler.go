package ingress

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"holon/node/acme"
)

// statusGone is what nginx logs when a client did not wait for its answer.
const statusGone = 499

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	e := &exchange{
		ResponseWriter: w, client: http.NewResponseController(w), streams: r.ProtoMajor > 1, tunnels: &s.tunnels,
		id: requestID(r),
	}
	if r.ContentLength != 0 {
		// net/http wants to hear small bodies out before it answers in place of a pod. Those for pods have their own times.
		_ = e.client.SetReadDeadline(time.Now().Add(headerTimeout))
	}
	e.from, e.secure = s.asker(r)
	defer s.done(e, r, time.Now())
	table := s.known.Load().table
	if page, asked := acme.Page(r.URL.Path, s.known.Load().accounts[strings.ToLower(plain(r.Host))]); asked {
		_, _ = e.Write([]byte(page))
		return
	}
	if e.route = table.Match(r.Host, r.URL.Path); e.route == nil {
		e.refuse(http.StatusNotFound, unknown(table, r))
		return
	}
	s.answer(e, r)
}

// done runs even if the answer broke off, which net/http wants to hear of by a panic.
func (s *Server) done(e *exchange, r *http.Request, began time.Time) {
	if e.tunnel {
		s.conns.Add(-1)
		s.tunnels.Done()
	} else {
		e.end()
	}
	s.logAccess(e, r, began)
}

// answer goes through what the options of an Ingress want before a pod is asked.
func (s *Server) answer(e *exchange, r *http.Request) {
	o, rule := &e.route.Ingress.Options, e.route.Rule
	share(o.CORS, r.Header.Get("Origin"), e.Header()) // errors, too: a browser hides the others from who wrote the page
	switch {
	case o.Refused != "":
		e.why = o.Refused
		e.refuse(http.StatusServiceUnavailable, "This address is closed: it asks for protection that it would not have here.")
	case rule.HTTPS && !e.secure:
		http.Redirect(e, r, "https://"+plain(r.Host)+s.cfg.HTTPSPort+r.URL.RequestURI(), http.StatusPermanentRedirect)
	case !admitted(e.from, o.Allow, o.Deny):
		e.refuse(http.StatusForbidden, fmt.Sprintf("%s may not come here.", e.from))
	case !s.limits.admit(e.route.Ingress, e.from, time.Now()):
		e.Header().Set("Retry-After", "1")
		e.refuse(http.StatusTooManyRequests, fmt.Sprintf("%s asks too often.", e.from))
	case o.AppRoot != "" && r.URL.Path == "/":
		http.Redirect(e, r, o.AppRoot, http.StatusFound)
	case o.CORS != nil && preflight(r):
		e.WriteHeader(http.StatusNoContent)
	case o.Redirect != "":
		http.Redirect(e, r, o.Redirect, o.RedirectCode)
	case o.BodyMax > 0 && r.ContentLength > o.BodyMax:
		e.refuse(http.StatusRequestEntityTooLarge, tooLarge(o.BodyMax))
	case rule.Service == "":
		e.refuse(http.StatusServiceUnavailable, "This address leads to no Service.")
	case r.Method == http.MethodConnect:
		e.refuse(http.StatusMethodNotAllowed, "This is no proxy for other addresses.")
	default:
		s.ask(e, r)
	}
}

// ask carries the request to a pod.
func (s *Server) ask(e *exchange, r *http.Request) {
	i, rule := e.route.Ingress, e.route.Rule
	if e.port = rule.Port; e.port == 0 {
		if e.port = s.cfg.Port(i.Namespace, rule.Service, rule.PortName); e.port == 0 {
			e.refuse(http.StatusServiceUnavailable, fmt.Sprintf("There is no Service %s with a port called %s.", rule.Service, rule.PortName))
			return
		}
	}
	if e.fetches(r) {
		s.shortcut(e, r)
		return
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

// failed is an httputil.ReverseProxy's ErrorHandler.
func failed(_ http.ResponseWriter, r *http.Request, err error) { exchangeOf(r.Context()).fail(r, err) }

// fail answers in place of a pod.
func (e *exchange) fail(r *http.Request, err error) {
	service, large := e.route.Rule.Service, (*http.MaxBytesError)(nil)
	e.why = err.Error()
	switch {
	case errors.As(err, &large):
		e.refuse(http.StatusRequestEntityTooLarge, tooLarge(large.Limit))
	case errors.As(err, new(unreachable)):
		e.refuse(http.StatusServiceUnavailable, fmt.Sprintf("No pod of the Service %s can be reached.", service))
	case e.awaited.Load() != 0 && time.Since(time.Unix(0, e.awaited.Load())) >= pieceTimeout:
		e.refuse(http.StatusRequestTimeout, "The request takes too long to come.")
	case errors.Is(err, errSlow), errors.Is(context.Cause(r.Context()), errSlow):
		e.refuse(http.StatusGatewayTimeout, fmt.Sprintf("The Service %s takes too long to answer.", service))
	case errors.As(err, new(clientError)), r.Context().Err() != nil:
		e.status = statusGone
		panic(http.ErrAbortHandler) // or net/http would say that all is well
	default:
		e.refuse(http.StatusBadGateway, fmt.Sprintf("The Service %s broke the connection off, or its answer makes no sense.", service))
	}
}

// refuse answers with a short page.
func (e *exchange) refuse(status int, text string) {
	http.Error(e, fmt.Sprintf("%d %s\n\n%s\nRequest %s", status, http.StatusText(status), text, e.id), status)
}

func tooLarge(most int64) string {
	return fmt.Sprintf("The request has more than %d bytes. The annotation %sproxy-body-size changes that.", most, nginx)
}

// namesMax bounds how many hosts the page for an unknown one names.
const namesMax = 20

func unknown(t *Table, r *http.Request) string {
	if t.Knows(r.Host) {
		return fmt.Sprintf("%s has nothing at %s.", plain(r.Host), r.URL.Path)
	}
	names := t.Hosts()
	more := max(0, len(names)-namesMax)
	text := fmt.Sprintf("Nothing here is called %s.", plain(r.Host))
	switch names = names[:len(names)-more]; {
	case len(names) == 0:
		return text + " There is no Ingress with a host yet."
	case more > 0:
		names = append(slices.Clip(names), fmt.Sprintf("and %d more", more))
	}
	return text + " These names are known:\n\n" + strings.Join(names, "\n") + "\n"
}
