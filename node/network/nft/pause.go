package nft

import (
	"fmt"
	"net/netip"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// Pause drops the requests for new TCP connections to some addresses, in place of those that it was given before.
// Clients repeat them after a second. The table is named after the node's range of Services, and is there only meanwhile.
func Pause(local netip.Prefix, addresses []netip.Addr) error {
	table := &nftables.Table{Family: nftables.TableFamilyINet, Name: "holon-pause-" + local.Addr().String()}
	if len(addresses) == 0 {
		if !hasTable(table) {
			return nil
		}
		return removeTable(table)
	}
	var c nftables.Conn
	resetTable(&c, table)
	chain := c.AddChain(&nftables.Chain{
		Table: table, Name: "pause", Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookPrerouting, Priority: nftables.ChainPriorityRaw,
	})
	for i, family := range []struct {
		number byte
		key    nftables.SetDatatype
		called field
	}{{unix.NFPROTO_IPV4, nftables.TypeIPAddr, daddr}, {unix.NFPROTO_IPV6, nftables.TypeIP6Addr, field{expr.PayloadBaseNetworkHeader, 24, 16}}} {
		var elements []nftables.SetElement
		for _, a := range addresses {
			if a.BitLen() == 8*int(family.called.length) {
				elements = append(elements, nftables.SetElement{Key: a.AsSlice()})
			}
		}
		set := &nftables.Set{Table: table, ID: uint32(i + 1), Name: "moving-" + family.key.Name, KeyType: family.key}
		if err := c.AddSet(set, elements); err != nil {
			return err
		}
		addRule(&c, chain, clause{&expr.Meta{Key: expr.MetaKeyNFPROTO, Register: 1}, &expr.Cmp{Register: 1, Data: []byte{family.number}}}, opensTCP,
			clause{family.called.load(1), &expr.Lookup{SourceRegister: 1, SetName: set.Name, SetID: set.ID}}, verdict(expr.VerdictDrop))
	}
	if err := c.Flush(); err != nil {
		return fmt.Errorf("write the nftables table %s: %w", table.Name, firstLine(err))
	}
	return nil
}
