package ingress

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"holon/node/network"
)

// Bounds of what clients may hold.
const (
	connsMax      = 8192             // open at once, WebSockets with them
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
	// Proxies are before the nodes, and are believed when they say who asks, and how.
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
	forward    *httputil.ReverseProxy
	pods       *pods
	idle       idleConns
	limits     limits
	selfSigned func() (*tls.Certificate, error)

	http    http.Server
	conns   atomic.Int64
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
	s := &Server{cfg: cfg, pods: newPods(cfg.Dial), selfSigned: sync.OnceValues(selfSign)}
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
	speaks.SetHTTP2(true)
	speaks.SetUnencryptedHTTP2(true) // gRPC without TLS
	s.http = http.Server{
		Handler: s, BaseContext: func(net.Listener) context.Context { return ctx }, ConnState: s.count, ErrorLog: quiet,
		TLSConfig: &tls.Config{GetCertificate: s.certificate, MinVersion: tls.VersionTLS12}, Protocols: &speaks,
		ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: headerMax,
	}
	return s
}

// Apply makes all requests from now on go by these Ingresses. Problems are about certificates.
func (s *Server) Apply(all []network.Ingress) []Problem {
	certs, problems := s.known.Load().certificates.next(all, time.Now())
	accounts := map[string]string{}
	for i := range all {
		for _, c := range all[i].Certificates {
			for _, host := range c.Hosts {
				if all[i].Thumbprint != "" {
					accounts[host] = all[i].Thumbprint
				}
			}
		}
	}
	s.known.Store(&knowledge{table: NewTable(all), certificates: certs, accounts: accounts})
	return problems
}

// Serve answers HTTP until Shutdown. It may be called for several listeners.
func (s *Server) Serve(l net.Listener) error { return ended(s.http.Serve(l)) }

// ServeTLS answers HTTPS until Shutdown.
func (s *Server) ServeTLS(l net.Listener) error { return ended(s.http.ServeTLS(l, "", "")) }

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
	s.idle.close()
}

// count refuses connections that are too many. A hijacked one is counted until its request ends.
func (s *Server) count(c net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		if open := s.conns.Add(1); open > connsMax {
			s.cfg.Log.Warn("too many connections from clients: one is refused", "open", open)
			_ = c.Close()
		}
	case http.StateClosed:
		s.conns.Add(-1)
	}
}
