package dns

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"holon/node/names"
)

const (
	ttl        = 5 // seconds that an answer may be kept, as CoreDNS says for Services
	aliasesMax = 8 // names that stand for the next one
	zone       = names.Zone + "."
	// schema is the version of Kubernetes' DNS specification that the zone follows.
	schema = "1.1.0"
)

// question is all of a query that its answer depends on.
type question struct {
	dns.Question
	signed, unchecked bool // the bits DO and CD of DNSSEC
}

// answer gives the records and the code for a question, to which so many aliases have led.
func (s *Server) answer(t *names.Table, client netip.Addr, ask question, aliases int) *dns.Msg {
	m := &dns.Msg{MsgHdr: dns.MsgHdr{Authoritative: true}}
	a := t.LookFor(client, strings.TrimSuffix(ask.Name, "."))
	fixed, isFixed := fixedRecords(t, ask.Name)
	switch {
	case isFixed:
		m.Answer = slices.DeleteFunc(fixed, func(r dns.RR) bool { return !ask.wants(r.Header().Rrtype) })
	case !a.Ours:
		return s.outside.forward(client, ask)
	case !a.Known:
		m.Rcode = dns.RcodeNameError
	case a.Alias != "":
		return s.follow(t, client, ask, dns.Fqdn(a.Alias), aliases)
	default:
		m.Answer, m.Extra = records(ask, &a)
	}
	// A name without records of the kind is no error: musl gives up on a name for which one family is said not to exist.
	// The SOA tells for how long either may be remembered.
	if len(m.Answer) == 0 && dns.IsSubDomain(zone, ask.Name) {
		m.Ns = []dns.RR{soa()}
	}
	return m
}

// follow answers for an alias with what its target has, since clients do not ask again. If that fails or is cut short, so is this.
func (s *Server) follow(t *names.Table, client netip.Addr, ask question, target string, aliases int) *dns.Msg {
	m, alias := new(dns.Msg), &dns.CNAME{Hdr: head(ask.Name, dns.TypeCNAME), Target: target}
	switch {
	case ask.wants(dns.TypeCNAME):
	case aliases == aliasesMax:
		m.Rcode = dns.RcodeServerFailure
	default:
		ask.Name = target
		m = s.answer(t, client, ask, aliases+1)
	}
	m.Answer, m.Authoritative, m.AuthenticatedData = slices.Insert(m.Answer, 0, dns.RR(alias)), true, false
	return m
}

func (q *question) wants(kind uint16) bool { return q.Qtype == kind || q.Qtype == dns.TypeANY }

// fixedRecords are those of the names that are no Service's or pod's: the zone's own, and those of addresses.
func fixedRecords(t *names.Table, name string) (all []dns.RR, is bool) {
	switch strings.ToLower(name) {
	case zone:
		return []dns.RR{soa(), &dns.NS{Hdr: head(name, dns.TypeNS), Ns: names.Server + "."}}, true
	case "dns-version." + zone:
		return []dns.RR{&dns.TXT{Hdr: head(name, dns.TypeTXT), Txt: []string{schema}}}, true
	}
	if address, ok := reversed(name); ok {
		if bearer := t.Name(address); bearer != "" {
			return []dns.RR{&dns.PTR{Hdr: head(name, dns.TypePTR), Ptr: bearer + "."}}, true
		}
	}
	return nil, false
}

// soa has CoreDNS's times. Nobody copies the zone, so its serial need not change.
func soa() dns.RR {
	return &dns.SOA{
		Hdr: head(zone, dns.TypeSOA), Ns: names.Server + ".", Mbox: "hostmaster." + zone,
		Serial: 1, Refresh: 7200, Retry: 1800, Expire: 86400, Minttl: ttl,
	}
}

func records(ask question, a *names.Answer) (list, extra []dns.RR) {
	if ask.Qtype == dns.TypeSRV {
		for _, h := range a.Hosts {
			list = append(list, &dns.SRV{Hdr: head(ask.Name, dns.TypeSRV), Priority: 0, Weight: 100, Port: h.Port, Target: h.Name + "."})
			extra = append(extra, addressRecord(h.Name+".", h.Addr))
		}
		extra = dns.Dedup(extra, nil)
	}
	for _, address := range a.Addrs {
		if ask.wants(dns.TypeA) && address.Is4() || ask.wants(dns.TypeAAAA) && address.Is6() {
			list = append(list, addressRecord(ask.Name, address))
		}
	}
	rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list, extra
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
	if !ok {
		return a, false
	}
	labels := strings.Split(rest, ".")
	slices.Reverse(labels)
	a, err := netip.ParseAddr(strings.Join(labels, "."))
	return a, err == nil
}
