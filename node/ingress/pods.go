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

// A backend is a port of a Service, or of the host outside the cluster that the Service stands for.
type backend struct {
	namespace, service string
	external           string
	port               int32
}

// address names a backend as a host of the web. Only an external one ends in a dot, so none is taken for a Service.
func (b backend) address() string {
	host := b.service + "." + b.namespace
	if b.external != "" {
		host = b.external + "."
	}
	return host + ":" + strconv.Itoa(int(b.port))
}

// pods carries requests to Services. It implements http.RoundTripper.
type pods struct {
	dial           func(ctx context.Context, to backend) (net.Conn, error)
	calls, streams http.Transport // HTTP/1.1, and HTTP/2 for gRPC
	renewed        atomic.Int64   // when idle connections were dropped last, in Unix seconds
}

func newPods(dial func(ctx context.Context, to backend) (net.Conn, error)) *pods {
	p := &pods{dial: dial}
	p.calls.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) { return p.open(ctx, "") }
	p.calls.DialTLSContext = func(ctx context.Context, _, at string) (net.Conn, error) { return p.open(ctx, plain(at)) }
	p.streams.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) { return p.connect(ctx, exchangeOf(ctx)) }
	p.streams.TLSClientConfig, p.streams.TLSHandshakeTimeout = podTLS(""), podHandshake
	for _, t := range []*http.Transport{&p.calls, &p.streams} {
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

// podTLS does not look at certificates: those of pods are for names that nobody here knows. Nor does ingress-nginx.
func podTLS(name string) *tls.Config { return &tls.Config{ServerName: name, InsecureSkipVerify: true} }

// open makes a link, with TLS if there is a name for the server.
func (p *pods) open(ctx context.Context, serverName string) (net.Conn, error) {
	c, err := p.connect(ctx, exchangeOf(ctx))
	if err != nil {
		return nil, err
	}
	if serverName == "" {
		return newLink(c), nil
	}
	ctx, cancel := context.WithTimeout(ctx, podHandshake)
	defer cancel()
	secured := tls.Client(c, podTLS(serverName))
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = c.Close()
		return nil, err
	}
	return newLink(secured), nil
}

// connect opens a connection to a pod of the Service that a request is for.
func (p *pods) connect(ctx context.Context, e *exchange) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, e.route.Ingress.Options.Connect)
	defer cancel()
	c, err := p.dial(ctx, e.to)
	if err != nil {
		return nil, unreachable{err}
	}
	return c, nil
}

// unreachable: no connection could be had.
type unreachable struct{ error }

func (u unreachable) Unwrap() error { return u.error }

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
			GotConn: func(got httptrace.GotConnInfo) {
				if e.link, _ = got.Conn.(*link); e.link != nil {
					e.link.take(r.Context(), repeatable(r))
				}
				e.pod.asking(e.route.Ingress.Options.Read)
			},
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
