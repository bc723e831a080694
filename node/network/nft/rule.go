// Package nft programs the kernel's packet filter, nftables. Each job has a table of its own, so that none
// disturbs another or the host's firewall. It is the only importer of its library, and needs no nft program.
package nft

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// A clause is a match or a statement of a rule, as the kernel runs it. Clauses use register 1 as scratch space.
type clause = []expr.Any

// addRule appends a rule to a chain.
func addRule(c *nftables.Conn, chain *nftables.Chain, clauses ...clause) {
	c.AddRule(&nftables.Rule{Table: chain.Table, Chain: chain, Exprs: slices.Concat(clauses...)})
}

// A field is a part of a packet's headers.
type field struct {
	base           expr.PayloadBase
	offset, length uint32
}

// Fields of IPv4, under nft's names.
var (
	saddr = field{expr.PayloadBaseNetworkHeader, 12, 4}
	daddr = field{expr.PayloadBaseNetworkHeader, 16, 4}
)

func (f field) load(register uint32) expr.Any {
	return &expr.Payload{DestRegister: register, Base: f.base, Offset: f.offset, Len: f.length}
}

// in matches the addresses of a network.
func (f field) in(p netip.Prefix) clause { return f.compare(expr.CmpOpEq, p) }

func (f field) compare(op expr.CmpOp, p netip.Prefix) clause {
	mask := net.CIDRMask(p.Bits(), p.Addr().BitLen())
	return clause{
		f.load(1),
		&expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: f.length, Mask: mask, Xor: make([]byte, f.length)},
		&expr.Cmp{Op: op, Register: 1, Data: p.Masked().Addr().AsSlice()},
	}
}

// device compares the name of the device by which a packet comes (expr.MetaKeyIIFNAME) or goes (expr.MetaKeyOIFNAME).
func device(key expr.MetaKey, op expr.CmpOp, name string) clause {
	padded := make([]byte, unix.IFNAMSIZ)
	copy(padded, name)
	return clause{&expr.Meta{Key: key, Register: 1}, &expr.Cmp{Op: op, Register: 1, Data: padded}}
}

func verdict(kind expr.VerdictKind) clause { return clause{&expr.Verdict{Kind: kind}} }

// resetTable begins a transaction with an empty table, whether or not there was one.
func resetTable(c *nftables.Conn, t *nftables.Table) {
	c.DelTable(c.AddTable(t))
	c.AddTable(t)
}

// removeTable is no error if the table is not there.
func removeTable(t *nftables.Table) error {
	var c nftables.Conn
	c.DelTable(c.AddTable(t))
	if err := c.Flush(); err != nil {
		return fmt.Errorf("remove the nftables table %s: %w", t.Name, err)
	}
	return nil
}

// hasTable is how a table is missed that the reload of a firewall has flushed.
func hasTable(t *nftables.Table) bool {
	var c nftables.Conn
	_, err := c.ListTableOfFamily(t.Name, t.Family)
	return err == nil
}
