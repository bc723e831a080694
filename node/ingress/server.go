package ingress

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"holon/node/network"
)

// Bounds of one connection. See capacity for all together.
const (
	streamsMax    = 128              // requests at once on a connection of HTTP/2, as in nginx
	frameMax      = 16 << 10         // bytes of a frame of HTTP/2, for which net/http makes room before it has come
	headerMax     = 64 << 10         // bytes
	headerTimeout = 10 * time.Second // for the whole header to come
	pieceTimeout  = time.Minute      // between two pieces of a body that a client sends or takes
	idleTimeout   = 75 * time.Second // between two requests on one connection
)

// flushAfter is how long a piece of an answer of known length may wait for the next one. The others never do.
const flushAfter = 10 * time.Millisecond

// Config is what a Server is made of.
type Config struct {
	// Dial connects to a pod behind a Service. It tries others itself before it fails.
	Dial func(ctx context.Context, namespace, service string, port int32) (net.Conn, error)
	// Port is the one that a Service calls by a name; 0: it has none of that name.
	Port func(namespace, service, name string) int32
	// Certificate is asked for hosts that no Ingress brings one for. Nil, or none without an error: a self-signed one serves.
	Certificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	// Proxies are before the nodes, and are believed when they say who asks, and how. Settle replaces them.
	Proxies []netip.Prefix
	// HTTPSPort is where clients find HTTPS, such as ":8443"; empty: where everybody looks.
	HTTPSPort string
	// AccessLog gets a line for each request, from many goroutines at once; nil: there is none.
	AccessLog io.Writer
	Log       *slog.Logger
}

// Server answers HTTP by what it was told last. Make it with New.
type Server struct {
	cfg        Config
	known      atomic.Pointer[knowledge]
	place      atomic.Pointer[network.Place]
	forward    *httputil.ReverseProxy
	pods       *pods
	limits     limits
	bounds     bounds
	selfSigned func() (*tls.Certificate, error)

	http    http.Server
	tls     *tls.Config
	tunnels sync.WaitGroup // connections that speak something else than HTTP by now
	stop    context.CancelFunc
}

// knowledge changes as a whole.
type knowledge struct {
	table        *Table
	certificates *certificates
	accounts     map[string]string // by host, the thumbprint that an ACME server wants to read there
}

// New makes a server that knows no Ingress yet.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg, bounds: bounds{max: nodeCapacity, log: cfg.Log}, selfSigned: sync.OnceValues(selfSign)}
	s.pods = newPods(s.dial)
	s.tls = &tls.Config{GetCertificate: s.certificate, MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"}}
	s.Settle(network.Place{Web: network.Web{Proxies: cfg.Proxies}})
	s.known.Store(&knowledge{certificates: &certificates{}})
	quiet := slog.NewLogLogger(cfg.Log.Handler(), slog.LevelDebug) // it is about clients that went away, mostly
	s.forward = &httputil.ReverseProxy{
		Rewrite: outgoing, Transport: s.pods, ModifyResponse: incoming, ErrorHandler: failed,
		FlushInterval: flushAfter, BufferPool: buffers{}, ErrorLog: quiet,
	}
	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	var speaks http.Protocols
	speaks.SetHTTP1(true)
	speaks.SetUnencryptedHTTP2(true) // and with TLS: see clientConn
	s.http = http.Server{
		Handler: s, BaseContext: func(net.Listener) context.Context { return ctx }, ConnContext: begin, ConnState: changed, ErrorLog: quiet,
		Protocols: &speaks, HTTP2: &http.HTTP2Config{MaxConcurrentStreams: streamsMax, MaxReadFrameSize: frameMax},
		ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: headerMax,
	}
	return s
}

// Settle tells the server where its node is.
func (s *Server) Settle(place network.Place) { s.place.Store(&place) }

// Apply makes all requests from now on go by these Ingresses. Problems are about certificates.
func (s *Server) Apply(all []network.Ingress) []Problem {
	certs, problems := s.known.Load().certificates.next(all, time.Now())
	accounts := map[string]string{}
	for i := range all {
		for _, c := range all[i].Certificates {
			for _, host := range c.Hosts {
				accounts[host] = cmp.Or(accounts[host], all[i].Thumbprint) // the oldest Ingress has the host
			}
		}
	}
	s.known.Store(&knowledge{table: NewTable(all), certificates: certs, accounts: accounts})
	return problems
}

// Serve answers HTTP until Shutdown. It may be called for several listeners.
func (s *Server) Serve(l net.Listener) error { return ended(s.http.Serve(clients{l, s, nil})) }

// ServeTLS answers HTTPS until Shutdown.
func (s *Server) ServeTLS(l net.Listener) error { return ended(s.http.Serve(clients{l, s, s.tls})) }

func ended(err error) error {
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

// Shutdown takes no more requests, and returns when those under way have ended. What is left when ctx ends is broken off.
func (s *Server) Shutdown(ctx context.Context) {
	if s.http.Shutdown(ctx) != nil {
		_ = s.http.Close()
	}
	done := make(chan struct{})
	go func() { s.tunnels.Wait(); close(done) }()
	select {
	case <-done:
	case <-ctx.Done():
	}
	s.stop()
	<-done
	s.pods.close()
}

// errInternal is why a name outside the cluster is not followed.
var errInternal = errors.New("the name leads to a node's own address or into the cluster")

func (s *Server) dial(ctx context.Context, to backend) (net.Conn, error) {
	if to.external == "" {
		return s.cfg.Dial(ctx, to.namespace, to.service, to.port)
	}
	// The address is checked once the name is resolved. A node reaches its pods whatever the NetworkPolicies say.
	outside := net.Dialer{Control: func(_, address string, _ syscall.RawConn) error {
		a, place := addressOf(address), s.place.Load()
		if hostOnly(a) || holds([]netip.Prefix{place.Pods, place.Range, place.Local}, a) {
			return errInternal
		}
		return nil
	}}
	return outside.DialContext(ctx, "tcp", net.JoinHostPort(to.external, strconv.Itoa(int(to.port))))
}
