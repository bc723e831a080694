package ingress

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// Bounds of connections to pods.
const (
	podIdle      = 4 * time.Second  // less than the 5 s after which servers in Node.js close a silent connection
	podIdleMax   = 1024             // connections that wait for a request
	podIdleEach  = 64               // of them, for one Service
	podRenew     = 10 * time.Second // how often those are dropped, or a new pod would get nothing of a steady load
	podHeaderMax = 256 << 10        // bytes
	podHandshake = 10 * time.Second
	triesMax     = 3
)

// pods carries requests to Services. It implements http.RoundTripper.
type pods struct {
	dial           func(ctx context.Context, namespace, service string, port int32) (net.Conn, error)
	calls, streams http.Transport // HTTP/1.1, and HTTP/2 for gRPC
	renewed        atomic.Int64   // when idle connections were dropped last, in Unix seconds
}

func newPods(dial func(ctx context.Context, namespace, service string, port int32) (net.Conn, error)) *pods {
	p := &pods{dial: dial}
	for _, t := range []*http.Transport{&p.calls, &p.streams} {
		t.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) { return p.connect(ctx, exchangeOf(ctx)) }
		// Certificates of pods are for names that nobody here knows; ingress-nginx does not look at them either.
		t.TLSClientConfig = &tls.Config{InsecureSkipVerify: true}
		t.TLSHandshakeTimeout = podHandshake
		t.IdleConnTimeout, t.MaxIdleConns, t.MaxIdleConnsPerHost = podIdle, podIdleMax, podIdleEach
		t.MaxResponseHeaderBytes, t.DisableCompression = podHeaderMax, true
		t.Protocols = &http.Protocols{}
	}
	p.calls.Protocols.SetHTTP1(true)
	p.streams.Protocols.SetHTTP2(true)
	p.streams.Protocols.SetUnencryptedHTTP2(true)
	p.streams.HTTP2 = &http.HTTP2Config{SendPingTimeout: podHandshake, PingTimeout: podHandshake}
	return p
}

// connect opens a connection to a pod of the Service that a request is for.
func (p *pods) connect(ctx context.Context, e *exchange) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, e.route.Ingress.Options.Connect)
	defer cancel()
	c, err := p.dial(ctx, e.route.Ingress.Namespace, e.route.Rule.Service, e.port)
	if err != nil {
		return nil, unreachable{err}
	}
	return c, nil
}

// unreachable: no connection could be had.
type unreachable struct{ error }

func (u unreachable) Unwrap() error { return u.error }

// address names a port of a Service, as a host of the web. Neither name has a dot.
func address(namespace, service string, port int32) string {
	return service + "." + namespace + ":" + strconv.Itoa(int(port))
}

// RoundTrip tries again where that cannot do anything twice: what asks for the same result, and has heard nothing.
func (p *pods) RoundTrip(r *http.Request) (*http.Response, error) {
	p.renew(time.Now().Unix())
	e, by := exchangeOf(r.Context()), &p.calls
	if strings.HasPrefix(e.route.Ingress.Options.Protocol, "GRPC") {
		by = &p.streams
	}
	for try := 1; ; try++ {
		var heard atomic.Bool
		ctx := httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{
			GotConn:              func(httptrace.GotConnInfo) { e.pod.asking(e.route.Ingress.Options.Read) },
			GotFirstResponseByte: func() { heard.Store(true) },
		})
		answer, err := by.RoundTrip(r.WithContext(ctx))
		if err == nil || try == triesMax || heard.Load() || !repeatable(r) || r.Context().Err() != nil || errors.As(err, new(unreachable)) {
			return answer, err
		}
	}
}

var idempotent = []string{http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace, http.MethodPut, http.MethodDelete}

func repeatable(r *http.Request) bool { return r.Body == nil && slices.Contains(idempotent, r.Method) }

func (p *pods) renew(now int64) {
	if last := p.renewed.Load(); now-last >= int64(podRenew/time.Second) && p.renewed.CompareAndSwap(last, now) {
		p.close()
	}
}

func (p *pods) close() {
	p.calls.CloseIdleConnections()
	p.streams.CloseIdleConnections()
}
