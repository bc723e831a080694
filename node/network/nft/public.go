package nft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"holon/node/network"
)

// The table of public entries keeps others from the ports that Services have at floating addresses. It brings nobody to the proxy.
//
//	keep    from the hooks of NAT; Podman and Docker translate a published port on every address of the host
//	guard   refuses what would reach a program of the host, which happens only after the network process was killed

// Public keeps that table. It is used by one goroutine at a time.
type Public struct {
	stamp *nftables.Chain // see dnatTable.version; nil: the kernel's table is not known to be this one's
}

// Write replaces the table. With guarded, only transparent sockets get clients of the entries.
func (p *Public) Write(local netip.Prefix, entries []network.Entry, guarded bool) error {
	if p.stamp = nil; len(entries) == 0 {
		return RemovePublic(local)
	}
	table := publicTable(local)
	err := p.write(table, entries, guarded)
	if err != nil && guarded { // a kernel may lack nft_socket
		err = p.write(table, entries, false)
	}
	if err != nil {
		return fmt.Errorf("write the nftables table %s: %w", table.Name, firstLine(err))
	}
	return nil
}

// ipVersion is what differs between the rules for IPv4 and IPv6.
type ipVersion struct {
	name    string
	is      clause
	number  uint32
	daddr   field
	address nftables.SetDatatype
}

var ipVersions = []ipVersion{
	{"ip", isIPv4, unix.NFPROTO_IPV4, daddr, nftables.TypeIPAddr},
	{"ip6", isIPv6, unix.NFPROTO_IPV6, field{expr.PayloadBaseNetworkHeader, 24, 16}, nftables.TypeIP6Addr},
}

func (p *Public) write(table *nftables.Table, entries []network.Entry, guarded bool) error {
	c, err := nftables.New(nftables.WithSockOptions(func(c *netlink.Conn) error {
		return errors.Join(c.SetWriteBuffer(transactionMax), c.SetReadBuffer(transactionMax))
	}))
	if err != nil {
		return err
	}
	resetTable(c, table)
	hook := func(name string, kind nftables.ChainType, at *nftables.ChainHook, priority nftables.ChainPriority) *nftables.Chain {
		return c.AddChain(&nftables.Chain{Table: table, Name: name, Type: kind, Hooknum: at, Priority: &priority})
	}
	keep := c.AddChain(&nftables.Chain{Table: table, Name: "keep"})
	addRule(c, hook("from-others", nftables.ChainTypeNAT, nftables.ChainHookPrerouting, atDoors), goTo(keep))
	addRule(c, hook("from-host", nftables.ChainTypeNAT, nftables.ChainHookOutput, atDoors), goTo(keep))
	guard := hook("guard", nftables.ChainTypeFilter, nftables.ChainHookInput, afterAll)
	ofTheHost := clause{&expr.Socket{Key: expr.SocketKeyTransparent, Register: 1}, &expr.Cmp{Register: 1, Data: []byte{0}}}
	protocols := []struct {
		name    string
		opens   clause
		refusal expr.Reject
	}{
		{"tcp", opensTCP, expr.Reject{Type: unix.NFT_REJECT_TCP_RST}},
		{"udp", isUDP, expr.Reject{Type: unix.NFT_REJECT_ICMPX_UNREACH, Code: unix.NFT_REJECT_ICMPX_PORT_UNREACH}},
	}
	id := uint32(0)
	for _, v := range ipVersions {
		for _, protocol := range protocols {
			elements := v.elements(entries, protocol.name == "udp")
			if len(elements) == 0 {
				continue
			}
			id++
			set := &nftables.Set{Table: table, ID: id, Name: v.name + "-" + protocol.name, KeyType: nftables.MustConcatSetType(v.address, nftables.TypeInetService)}
			err = errors.Join(err, c.AddSet(set, nil))
			for chunk := range slices.Chunk(elements, elementsAtOnce) {
				err = errors.Join(err, c.SetAddElements(set, chunk))
			}
			called := slices.Concat(v.is, protocol.opens, clause{v.daddr.load(word(0)), dport.load(word(int(v.daddr.length) / 4))}, among(set))
			// The first translation of a connection is the only one, so this translates the address to itself.
			addRule(c, keep, called, clause{v.daddr.load(1), &expr.NAT{Type: expr.NATTypeDestNAT, Family: v.number, RegAddrMin: 1}})
			if guarded {
				addRule(c, guard, called, ofTheHost, clause{&protocol.refusal})
			}
		}
	}
	stamp := c.AddChain(&nftables.Chain{Table: table, Name: fmt.Sprintf("version-%016x", rand.Uint64())})
	addRule(c, stamp, verdict(expr.VerdictReturn))
	if err == nil {
		err = c.Flush()
	}
	if err == nil {
		p.stamp = stamp
	}
	return err
}

func (v *ipVersion) elements(entries []network.Entry, udp bool) (elements []nftables.SetElement) {
	for _, at := range entries {
		if address := at.Addr().AsSlice(); at.UDP == udp && len(address) == int(v.daddr.length) {
			elements = append(elements, nftables.SetElement{Key: append(binary.BigEndian.AppendUint16(address, at.Port()), 0, 0)})
		}
	}
	return elements
}

// Intact is false if the table was flushed or replaced, or was never written.
func (p *Public) Intact() bool {
	if p.stamp == nil {
		return false
	}
	var c nftables.Conn
	rules, err := c.GetRules(p.stamp.Table, p.stamp)
	return err == nil && len(rules) > 0
}

// HandOver removes the table unless the next process has replaced it. A version that does not know it never would.
func (p *Public) HandOver() {
	if p.Intact() {
		_ = removeTable(p.stamp.Table)
	}
	p.stamp = nil
}

// RemovePublic removes the table of the node with a range of Services, if there is one.
func RemovePublic(local netip.Prefix) error {
	if t := publicTable(local); hasTable(t) {
		return removeTable(t)
	}
	return nil
}

func publicTable(local netip.Prefix) *nftables.Table {
	return &nftables.Table{Family: nftables.TableFamilyINet, Name: "holon-public-" + local.Addr().String()}
}
