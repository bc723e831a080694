// Package dns serves the names of a cluster by DNS, and asks the host's own name servers for all
// others. It is the only importer of its library.
package dns

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"

	"holon/node/names"
	"holon/node/network/listen"
)

// Bounds.
const (
	ttl         = 5 // seconds that an answer may be kept, as CoreDNS says for Services
	aliasesMax  = 8 // names that stand for the next one
	forwardsMax = 256
	askTimeout  = 2 * time.Second // for one name server
	stopTimeout = time.Second
)

// Server answers on one address, by UDP and TCP. Make it with Listen, and Close it.
type Server struct {
	table    atomic.Pointer[names.Table]
	upstream upstream
	forwards chan struct{}
	log      *slog.Logger
	servers  []*dns.Server
	running  sync.WaitGroup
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
	s := &Server{upstream: upstream{file: hostConfig, but: at}, forwards: make(chan struct{}, forwardsMax), log: log}
	s.table.Store(&names.Table{})
	s.servers = []*dns.Server{{PacketConn: packets, Handler: s}, {Listener: streams, Handler: s}}
	for _, one := range s.servers {
		s.running.Go(func() {
			if err := one.ActivateAndServe(); err != nil && !errors.Is(err, net.ErrClosed) {
				log.Error("names are not answered any more", "address", at, "error", err)
			}
		})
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
	s.running.Wait()
}

// ServeDNS implements dns.Handler.
func (s *Server) ServeDNS(w dns.ResponseWriter, q *dns.Msg) {
	m := s.answer(q, w.RemoteAddr().Network(), 0)
	if w.RemoteAddr().Network() == "udp" {
		size := dns.MinMsgSize
		if o := q.IsEdns0(); o != nil {
			size = max(size, int(o.UDPSize()))
		}
		m.Truncate(size)
	}
	if err := w.WriteMsg(m); err != nil {
		s.log.Debug("an answer was not sent", "to", w.RemoteAddr(), "error", err)
	}
}

// answer follows aliases, of which so many were followed already.
func (s *Server) answer(q *dns.Msg, network string, aliases int) *dns.Msg {
	m := new(dns.Msg).SetReply(q)
	if len(q.Question) != 1 {
		return m.SetRcode(q, dns.RcodeFormatError)
	}
	ask, t := q.Question[0], s.table.Load()
	if address, ok := reversed(ask.Name); ok && t.Name(address) != "" {
		m.Authoritative = true
		m.Answer = []dns.RR{&dns.PTR{Hdr: head(ask.Name, dns.TypePTR), Ptr: t.Name(address) + "."}}
		return m
	}
	a := t.Look(strings.TrimSuffix(ask.Name, "."))
	switch {
	case !a.Ours:
		return s.forward(q, network)
	case !a.Known:
		return m.SetRcode(q, dns.RcodeNameError)
	}
	// Known without an answer of the kind is no error: musl gives up on a name for which one
	// family is said not to exist.
	m.Authoritative = true
	m.Answer = s.records(&ask, &a, network, aliases)
	if ask.Qtype == dns.TypeSRV {
		for _, h := range a.Hosts {
			m.Extra = append(m.Extra, addressRecord(h.Name+".", h.Addr))
		}
	}
	return m
}

func (s *Server) records(ask *dns.Question, a *names.Answer, network string, aliases int) (list []dns.RR) {
	if a.Alias != "" {
		list = append(list, &dns.CNAME{Hdr: head(ask.Name, dns.TypeCNAME), Target: dns.Fqdn(a.Alias)})
		if (ask.Qtype == dns.TypeA || ask.Qtype == dns.TypeAAAA) && aliases < aliasesMax { // a client does not ask again
			next := new(dns.Msg).SetQuestion(dns.Fqdn(a.Alias), ask.Qtype)
			list = append(list, s.answer(next, network, aliases+1).Answer...)
		}
		return list
	}
	for _, h := range a.Hosts {
		if ask.Qtype == dns.TypeSRV {
			list = append(list, &dns.SRV{Hdr: head(ask.Name, dns.TypeSRV), Priority: 0, Weight: 100, Port: h.Port, Target: h.Name + "."})
		}
	}
	for _, address := range a.Addrs {
		if ask.Qtype == dns.TypeA && address.Is4() || ask.Qtype == dns.TypeAAAA && address.Is6() {
			list = append(list, addressRecord(ask.Name, address))
		}
	}
	rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

func addressRecord(name string, a netip.Addr) dns.RR {
	if a.Is4() {
		return &dns.A{Hdr: head(name, dns.TypeA), A: a.AsSlice()}
	}
	return &dns.AAAA{Hdr: head(name, dns.TypeAAAA), AAAA: a.AsSlice()}
}

func head(name string, kind uint16) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: kind, Class: dns.ClassINET, Ttl: ttl}
}

// reversed reads the IPv4 address that a name below in-addr.arpa is about.
func reversed(name string) (a netip.Addr, ok bool) {
	rest, ok := strings.CutSuffix(strings.ToLower(name), ".in-addr.arpa.")
	labels := strings.Split(rest, ".")
	if !ok || len(labels) != 4 {
		return a, false
	}
	a, err := netip.ParseAddr(labels[3] + "." + labels[2] + "." + labels[1] + "." + labels[0])
	return a, err == nil
}

// forward asks the host's name servers. Where too many wait for them, this one fails at once.
func (s *Server) forward(q *dns.Msg, network string) *dns.Msg {
	select {
	case s.forwards <- struct{}{}:
		defer func() { <-s.forwards }()
	default:
		return new(dns.Msg).SetRcode(q, dns.RcodeServerFailure)
	}
	for _, server := range s.upstream.servers() {
		c := dns.Client{Net: network, Timeout: askTimeout}
		answer, _, err := c.Exchange(q, server)
		if err == nil {
			answer.Id = q.Id
			return answer
		}
		s.log.Debug("a name server does not answer", "server", server, "error", err)
	}
	return new(dns.Msg).SetRcode(q, dns.RcodeServerFailure)
}
