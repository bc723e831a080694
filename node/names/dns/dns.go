// Package dns serves the names of a cluster by DNS, and asks the host's own name servers for all
// others. It is the only importer of its library.
package dns

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"

	"holon/node/names"
	"holon/node/network/listen"
)

const (
	packetMax   = 1232 // bytes of a datagram that this server takes: what no path has to fragment
	stopTimeout = time.Second
)

// Server answers on one address, by UDP and TCP. Make it with Listen or Serve, and Close it.
type Server struct {
	table   atomic.Pointer[names.Table]
	outside *forwarder
	log     *slog.Logger
	servers []*dns.Server
	running sync.WaitGroup
}

// Listen begins to answer at port 53 of an address. hostConfig is the resolv.conf of the host.
func Listen(at netip.AddrPort, hostConfig string, log *slog.Logger) (*Server, error) {
	packets, err := listen.Beside.ListenPacket(context.Background(), "udp", at.String())
	if err != nil {
		return nil, err
	}
	streams, err := listen.TCP(context.Background(), listen.Beside, at.String())
	if err != nil {
		return nil, errors.Join(err, packets.Close())
	}
	return Serve(packets, streams, at.Addr(), hostConfig, log), nil
}

// Serve begins to answer on two sockets, which Close closes. at is the address that pods ask.
func Serve(packets net.PacketConn, streams net.Listener, at netip.Addr, hostConfig string, log *slog.Logger) *Server {
	return serve(packets, streams, newForwarder(&upstreams{file: hostConfig, but: at, port: 53, log: log}), log)
}

func serve(packets net.PacketConn, streams net.Listener, outside *forwarder, log *slog.Logger) *Server {
	s := &Server{outside: outside, log: log}
	s.table.Store(&names.Table{})
	datagrams := &dns.Server{PacketConn: packets, Handler: s, UDPSize: packetMax}
	if _, plain := packets.(*net.UDPConn); plain {
		datagrams.DecorateReader = func(r dns.Reader) dns.Reader { return &reader{Reader: r, server: s} }
	}
	s.servers = []*dns.Server{datagrams, {Listener: shareListener(streams), Handler: s}}
	for _, one := range s.servers {
		begun := make(chan struct{}) // the library cannot stop a server before that
		one.NotifyStartedFunc = sync.OnceFunc(func() { close(begun) })
		s.running.Go(func() {
			defer one.NotifyStartedFunc()
			if err := one.ActivateAndServe(); err != nil && !errors.Is(err, net.ErrClosed) {
				log.Error("names are not answered any more", "error", err)
			}
		})
		<-begun
	}
	return s
}

// Know replaces the names that it answers for.
func (s *Server) Know(t *names.Table) { s.table.Store(t) }

// Close ends it.
func (s *Server) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	for _, one := range s.servers {
		if err := one.ShutdownContext(ctx); err != nil {
			s.log.Debug("stop answering names", "error", err)
		}
	}
	s.outside.stop()
	s.running.Wait()
	s.outside.checks.Wait()
}

// ServeDNS implements dns.Handler.
func (s *Server) ServeDNS(w dns.ResponseWriter, q *dns.Msg) {
	if err := w.WriteMsg(s.respond(s.table.Load(), q, w.RemoteAddr())); err != nil {
		s.log.Debug("an answer was not sent", "to", w.RemoteAddr(), "error", err)
	}
}

// respond gives as much of the reply as the client can take.
func (s *Server) respond(t *names.Table, q *dns.Msg, from net.Addr) *dns.Msg {
	m, size, options := s.reply(t, q, clientOf(from)), dns.MinMsgSize, q.IsEdns0()
	if options != nil {
		m.SetEdns0(packetMax, options.Do())
		size = int(options.UDPSize())
	}
	if from.Network() != "udp" {
		size = dns.MaxMsgSize
	}
	m.Truncate(size)
	return m
}

func (s *Server) reply(t *names.Table, q *dns.Msg, client netip.Addr) *dns.Msg {
	m, options := new(dns.Msg), q.IsEdns0()
	switch {
	case len(q.Question) != 1:
		m.Rcode = dns.RcodeFormatError
	case q.Opcode != dns.OpcodeQuery:
		m.Rcode = dns.RcodeNotImplemented
	case options != nil && options.Version() != 0:
		m.Rcode = dns.RcodeBadVers
	case q.Question[0].Qtype == dns.TypeAXFR || q.Question[0].Qtype == dns.TypeIXFR:
		m.Rcode = dns.RcodeRefused
	default:
		ask := question{Question: q.Question[0], signed: options != nil && options.Do(), unchecked: q.CheckingDisabled}
		m = s.answer(t, client, ask, 0)
		m.AuthenticatedData = m.AuthenticatedData && (ask.signed || q.AuthenticatedData) // RFC 6840, 5.8
	}
	m.RecursionAvailable = true
	return m.SetRcode(q, m.Rcode)
}

func clientOf(remote net.Addr) netip.Addr {
	if a, ok := remote.(interface{ AddrPort() netip.AddrPort }); ok {
		return a.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}
