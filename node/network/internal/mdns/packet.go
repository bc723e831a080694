package mdns

import (
	"net/netip"
	"strings"

	"github.com/miekg/dns"

	"holon/node/internal/lib/localnames"
)

const (
	// topBit of a class asks for a unicast answer in a question, and replaces what caches have in a record.
	topBit    = 1 << 15
	legacyTTL = 10 // seconds; a plain resolver hears no goodbyes (RFC 6762, section 6.7)
)

func nameOf(wire string) string { return strings.ToLower(strings.TrimSuffix(wire, ".")) }

// decode reads a packet. It returns nil for what is damaged, or to be ignored by section 18.
func decode(packet []byte, fromPort uint16) (*localnames.Message, *dns.Msg) {
	var wire dns.Msg
	if wire.Unpack(packet) != nil || wire.Opcode != dns.OpcodeQuery || wire.Rcode != dns.RcodeSuccess || wire.Response && fromPort != port {
		return nil, nil
	}
	m := &localnames.Message{
		Response: wire.Response, Direct: fromPort != port,
		Answers: decodeRecords(wire.Answer), Proposed: decodeRecords(wire.Ns), Extra: decodeRecords(wire.Extra),
	}
	for _, q := range wire.Question {
		if class := q.Qclass &^ topBit; class == dns.ClassINET || class == dns.ClassANY {
			all := q.Qtype == dns.TypeANY
			m.Questions = append(m.Questions, localnames.Question{
				Name: nameOf(q.Name), A: all || q.Qtype == dns.TypeA, AAAA: all || q.Qtype == dns.TypeAAAA, Unicast: q.Qclass&topBit != 0,
			})
		}
	}
	return m, &wire
}

func decodeRecords(wire []dns.RR) (all []localnames.Record) {
	for _, rr := range wire {
		r := localnames.Record{Name: nameOf(rr.Header().Name), TTL: rr.Header().Ttl}
		switch rr := rr.(type) {
		case *dns.A:
			r.Address, _ = netip.AddrFromSlice(rr.A.To4())
		case *dns.AAAA:
			r.Address, _ = netip.AddrFromSlice(rr.AAAA)
		case *dns.NSEC:
			r.Kind = localnames.Only
		default:
			r.Kind = localnames.Other
		}
		all = append(all, r)
	}
	return all
}

// encode writes a message. Legacy is the query of a plain resolver that it answers, or nil.
func encode(m *localnames.Message, legacy *dns.Msg) ([]byte, error) {
	wire := dns.Msg{MsgHdr: dns.MsgHdr{Response: m.Response, Authoritative: m.Response}, Compress: true}
	for _, q := range m.Questions { // we only ask in probes
		wire.Question = append(wire.Question, dns.Question{Name: q.Name + ".", Qtype: dns.TypeANY, Qclass: dns.ClassINET})
	}
	encodeAll := func(records []localnames.Record) (all []dns.RR) {
		for _, r := range records {
			header := dns.RR_Header{Name: r.Name + ".", Class: dns.ClassINET, Ttl: r.TTL}
			if legacy != nil {
				header.Ttl = legacyTTL
			} else if m.Response && r.TTL > 0 { // a goodbye must not flush the records of the name's next owner
				header.Class |= topBit
			}
			if legacy == nil || r.Kind == localnames.Address {
				all = append(all, encodeRecord(header, r))
			}
		}
		return all
	}
	wire.Answer, wire.Ns, wire.Extra = encodeAll(m.Answers), encodeAll(m.Proposed), encodeAll(m.Extra)
	if legacy != nil {
		wire.Id, wire.Question = legacy.Id, legacy.Question
	}
	return wire.Pack()
}

func encodeRecord(header dns.RR_Header, r localnames.Record) dns.RR {
	if header.Rrtype = dns.TypeA; r.Address.Is6() {
		header.Rrtype = dns.TypeAAAA
	}
	switch {
	case r.Kind == localnames.Only:
		family := header.Rrtype
		header.Rrtype = dns.TypeNSEC
		return &dns.NSEC{Hdr: header, NextDomain: header.Name, TypeBitMap: []uint16{family}}
	case r.Address.Is6():
		return &dns.AAAA{Hdr: header, AAAA: r.Address.AsSlice()}
	}
	return &dns.A{Hdr: header, A: r.Address.AsSlice()}
}
