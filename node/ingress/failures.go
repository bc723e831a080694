package ingress

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"syscall"
	"time"

	"holon/node/network"
)

// statusGone is what nginx logs when a client did not wait for its answer.
const statusGone = 499

// failed is an httputil.ReverseProxy's ErrorHandler.
func failed(_ http.ResponseWriter, r *http.Request, err error) {
	if !errors.Is(err, errJoined) {
		exchangeOf(r.Context()).fail(r, err)
	}
}

// fail answers in place of a pod. Anybody may read that, so addresses and the names of policies go to the access log only.
func (e *exchange) fail(r *http.Request, err error) {
	service, large := e.route.Rule.Service, (*http.MaxBytesError)(nil)
	e.why = err.Error()
	switch {
	case errors.As(err, &large):
		e.refuse(http.StatusRequestEntityTooLarge, tooLarge(large.Limit))
	case errors.As(err, new(unreachable)):
		e.refuse(whyUnreachable(e.route.Rule, err))
	case e.awaited.Load() != 0 && time.Since(time.Unix(0, e.awaited.Load())) >= pieceTimeout:
		e.refuse(http.StatusRequestTimeout, "The request takes too long to come.")
	case errors.Is(err, errSlow), errors.Is(context.Cause(r.Context()), errSlow):
		e.refuse(http.StatusGatewayTimeout, fmt.Sprintf("The Service %s takes too long to answer. The annotation %sproxy-read-timeout changes that.",
			service, nginx))
	case errors.As(err, new(clientError)), r.Context().Err() != nil:
		e.status = statusGone
		panic(http.ErrAbortHandler) // or net/http would say that all is well
	case errors.As(err, new(tls.RecordHeaderError)):
		e.refuse(http.StatusBadGateway, fmt.Sprintf("The Service %s does not speak TLS, which %sbackend-protocol asks for.", service, nginx))
	case strings.Contains(e.why, "malformed"), strings.Contains(e.why, "http2: "): // net/http has no types for these
		e.refuse(http.StatusBadGateway, fmt.Sprintf("The answer of the Service %s makes no sense. See whether %sbackend-protocol fits it.",
			service, nginx))
	default:
		e.refuse(http.StatusBadGateway, fmt.Sprintf("The Service %s broke the connection off before it had answered.", service))
	}
}

// whyUnreachable has the statuses of ingress-nginx: 503 if there is nobody to ask, 502 if a pod refuses, 504 if none answers.
func whyUnreachable(rule *network.HTTPRule, err error) (status int, text string) {
	slow := (net.Error)(nil)
	switch service := rule.Service; {
	case rule.Trouble != "":
		return http.StatusServiceUnavailable, sentence(rule.Trouble)
	case errors.Is(err, network.ErrNoService):
		return http.StatusServiceUnavailable, fmt.Sprintf("There is no Service %s with that port.", service)
	case errors.Is(err, network.ErrNoPod):
		return http.StatusServiceUnavailable, fmt.Sprintf("The Service %s has no pod that is ready.", service)
	case errors.Is(err, network.ErrDenied):
		return http.StatusServiceUnavailable, fmt.Sprintf("A NetworkPolicy keeps the Ingress from the pods of the Service %s.", service)
	case errors.Is(err, errInternal):
		return http.StatusServiceUnavailable, fmt.Sprintf("The ExternalName of the Service %s leads to an address that is closed to Ingresses.", service)
	case errors.As(err, new(*net.DNSError)):
		return http.StatusServiceUnavailable, fmt.Sprintf("The ExternalName of the Service %s cannot be resolved.", service)
	case errors.Is(err, syscall.ECONNREFUSED), strings.HasSuffix(err.Error(), syscall.ECONNREFUSED.Error()): // another node sends only text
		return http.StatusBadGateway, fmt.Sprintf("The Service %s refuses the connection: nothing listens at its target port.", service)
	case errors.As(err, &slow) && slow.Timeout():
		return http.StatusGatewayTimeout, fmt.Sprintf("The Service %s does not accept the connection in time.", service)
	}
	return http.StatusServiceUnavailable, fmt.Sprintf("No pod of the Service %s can be reached.", rule.Service)
}

// turnAway is for a request that there is no room for, so it must not hold any.
func (e *exchange) turnAway() {
	if e.why = "too many requests are under way"; e.streams {
		e.status = http.StatusServiceUnavailable
		panic(http.ErrAbortHandler) // resets the stream; an answer would wait for the client to take it
	}
	e.Header().Set("Retry-After", "1")
	e.refuse(http.StatusServiceUnavailable, "This node has too many requests under way for this client or Service.")
}

func sentence(text string) string { return strings.ToUpper(text[:1]) + text[1:] + "." }

// refuse answers with a short page.
func (e *exchange) refuse(status int, text string) {
	e.podSpelling = ""
	http.Error(e, fmt.Sprintf("%d %s\n\n%s\nRequest %s", status, http.StatusText(status), text, e.id), status)
}

func tooLarge(most int64) string {
	return fmt.Sprintf("The request has more than %d bytes. The annotation %sproxy-body-size changes that.", most, nginx)
}
