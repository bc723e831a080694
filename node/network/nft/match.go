package nft

import (
	"encoding/binary"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// Fields of TCP.
var (
	sport = field{expr.PayloadBaseTransportHeader, 0, 2}
	dport = field{expr.PayloadBaseTransportHeader, 2, 2}
	flags = field{expr.PayloadBaseTransportHeader, 13, 1}
)

var icmpType = field{expr.PayloadBaseTransportHeader, 0, 1}

// is compares a field of one byte.
func (f field) is(value byte) clause {
	return clause{f.load(1), &expr.Cmp{Register: 1, Data: []byte{value}}}
}

// Flags of TCP.
const (
	flagSYN = 0x02
	flagRST = 0x04
	flagACK = 0x10
)

var isTCP, isUDP, isICMP = l4proto(unix.IPPROTO_TCP), l4proto(unix.IPPROTO_UDP), l4proto(unix.IPPROTO_ICMP)

func l4proto(number byte) clause {
	return clause{&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1}, &expr.Cmp{Register: 1, Data: []byte{number}}}
}

// tcpFlags matches segments that have exactly these flags of those in the mask.
func tcpFlags(mask, set byte) clause {
	return slices.Concat(isTCP, clause{
		flags.load(1),
		&expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: 1, Mask: []byte{mask}, Xor: []byte{0}},
		&expr.Cmp{Register: 1, Data: []byte{set}},
	})
}

// Bits in the status of a conntrack entry.
const (
	statusSeenReply = 1 << 1
	statusSNAT      = 1 << 4
	statusDNAT      = 1 << 5
	statusDying     = 1 << 9
)

// ctStatus is like tcpFlags.
func ctStatus(mask, set uint32) clause { return ctBits(expr.CtKeySTATUS, mask, expr.CmpOpEq, set) }

// inState matches packets in one of some states of conntrack.
func inState(bits uint32) clause { return ctBits(expr.CtKeySTATE, bits, expr.CmpOpNeq, 0) }

func ctBits(key expr.CtKey, mask uint32, op expr.CmpOp, value uint32) clause {
	return clause{
		&expr.Ct{Key: key, Register: 1},
		&expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: 4, Mask: binary.NativeEndian.AppendUint32(nil, mask), Xor: make([]byte, 4)},
		&expr.Cmp{Op: op, Register: 1, Data: binary.NativeEndian.AppendUint32(nil, value)},
	}
}

// translated matches the packets, in both directions, of connections whose destination was changed.
var translated = ctStatus(statusDNAT, statusDNAT)

// devices is like device, for all names with a prefix.
func devices(key expr.MetaKey, prefix string) clause {
	return clause{&expr.Meta{Key: key, Register: 1}, &expr.Cmp{Register: 1, Data: []byte(prefix)}}
}

// word is the i-th register of four bytes.
func word(i int) uint32 { return unix.NFT_REG32_00 + uint32(i) }

// concat loads the key that the next clause uses with a set.
func concat(fields ...field) (c clause) {
	for i, f := range fields {
		c = append(c, f.load(word(i)))
	}
	return c
}

func among(s *nftables.Set) clause {
	return clause{&expr.Lookup{SourceRegister: word(0), SetName: s.Name, SetID: s.ID}}
}

func notAmong(s *nftables.Set) clause {
	return clause{&expr.Lookup{SourceRegister: word(0), SetName: s.Name, SetID: s.ID, Invert: true}}
}

// mapped loads the key's value into a register, and ends the rule if there is none.
func mapped(s *nftables.Set, register uint32) clause {
	return clause{&expr.Lookup{SourceRegister: word(0), SetName: s.Name, SetID: s.ID, DestRegister: register, IsDestRegSet: true}}
}

// remember adds the key to a set, and ends the rule if that is full.
func remember(s *nftables.Set) clause {
	return clause{&expr.Dynset{SrcRegKey: word(0), SetName: s.Name, SetID: s.ID, Operation: unix.NFT_DYNSET_OP_ADD}}
}

// forget deletes the key from a set.
func forget(s *nftables.Set) clause {
	const opDelete = 2 // NFT_DYNSET_OP_DELETE
	return clause{&expr.Dynset{SrcRegKey: word(0), SetName: s.Name, SetID: s.ID, Operation: opDelete}}
}

func goTo(c *nftables.Chain) clause {
	return clause{&expr.Verdict{Kind: expr.VerdictGoto, Chain: c.Name}}
}
