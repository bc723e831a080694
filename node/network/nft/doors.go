package nft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"holon/node/network"
)

// The table of doors redirects the ports of Services to private ports at network.Place.Door, and refuses all else in their range:
//
//	to-doors   from the hooks of NAT; looks a new connection up in the maps tcp and udp
//	refuse     from the hooks of filters, for what was not redirected
//	admit      marks what was redirected, and the replies to connections that the proxy has made with a client's address

// DoorMark is the bit in the firewall mark of packets that were redirected to a door. It is set after all other chains.
//
// Doors have to ignore packets without it. While the table is flushed their own packets leave untranslated, and
// clients answer those with a RST, which would end the connection.
const DoorMark = 1 << 29

// Priorities of the chains.
const (
	atDoors      = -105 // after the fast path, and before Podman's host ports
	beforeFilter = -10  // a firewall that drops must not turn a refusal into a timeout
	afterAll     = 1 << 20
)

// Doors keeps that table. It is used by one goroutine at a time.
type Doors struct {
	conn   *nftables.Conn // nil: the kernel's table is not known to be this one's
	table  *nftables.Table
	stamp  *nftables.Chain // see dnatTable.version
	maps   map[bool]*nftables.Set
	door   netip.Addr
	ports  map[network.Entry]uint16 // what the kernel has
	failed error                    // while a transaction was put together
}

// CanRedirect says why this kernel cannot have the table; nil: it can, or it has failed for a reason that may pass.
func CanRedirect() error {
	var d Doors
	defer d.forget()
	place := network.Place{Local: netip.MustParsePrefix("192.0.2.0/24")}
	err := d.begin(place, &nftables.Table{Family: nftables.TableFamilyIPv4, Name: "holon-trial"}, false)
	if err == nil {
		d.conn.DelTable(d.table)
		err = d.conn.Flush()
	}
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, unix.EPROTONOSUPPORT) || errors.Is(err, unix.ENOENT) {
		return firstLine(err)
	}
	return nil
}

// Follow makes the kernel redirect these entries to their ports and no others, in one transaction. It reports whether
// the table had to be written anew, in which case connections may have missed it.
func (d *Doors) Follow(place network.Place, ports map[network.Entry]uint16) (anew bool, err error) {
	if d.conn != nil && d.commit(ports) == nil {
		return false, nil
	}
	for _, guarded := range []bool{true, false} { // a kernel may lack nft_socket
		if err = d.begin(place, doorsTable(place.Local), guarded); err == nil {
			err = d.commit(ports)
		}
		if err == nil {
			return true, nil
		}
	}
	d.forget()
	return false, fmt.Errorf("write the nftables table %s: %w", doorsTable(place.Local).Name, firstLine(err))
}

// Intact is false if the table was flushed or replaced, as the reload of a firewall does, or was never written.
func (d *Doors) Intact() bool {
	if d.conn == nil {
		return false
	}
	rules, err := d.conn.GetRules(d.table, d.stamp)
	return err == nil && len(rules) > 0
}

// HandOver leaves the table to the next process. If that has not replaced it, it is a version that listens on the addresses
// themselves, and the table is made to serve only the connections that are open.
func (d *Doors) HandOver() {
	if d.conn != nil {
		d.conn.FlushChain(&nftables.Chain{Table: d.table, Name: "to-doors"})
		d.conn.FlushChain(&nftables.Chain{Table: d.table, Name: "refuse"})
		_ = d.commit(nil)
	}
	d.forget()
}

// Close removes the table of a range.
func (d *Doors) Close(local netip.Prefix) error {
	d.forget()
	return RemoveDoors(local)
}

func (d *Doors) forget() {
	if d.conn != nil {
		_ = d.conn.CloseLasting()
	}
	*d = Doors{}
}

// begin starts the transaction that replaces the table.
func (d *Doors) begin(place network.Place, table *nftables.Table, guarded bool) (err error) {
	d.forget()
	d.conn, err = nftables.New(nftables.AsLasting(), nftables.WithSockOptions(func(c *netlink.Conn) error {
		return errors.Join(c.SetWriteBuffer(transactionMax), c.SetReadBuffer(transactionMax))
	}))
	if err != nil {
		return err
	}
	d.table, d.door, d.maps = table, place.Door(), map[bool]*nftables.Set{}
	resetTable(d.conn, table)
	d.addRedirect(place.Local)
	d.addRefuse(place.Local, guarded)

	bit := binary.NativeEndian.AppendUint32(nil, DoorMark)
	eitherEnd := ctBits(expr.CtKeySTATUS, statusDNAT|statusSNAT, expr.CmpOpNeq, 0)
	addRule(d.conn, d.hook("admit", nftables.ChainTypeFilter, nftables.ChainHookInput, afterAll), daddr.in(only(d.door)), eitherEnd, clause{
		&expr.Meta{Key: expr.MetaKeyMARK, Register: 1},
		&expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: 4, Mask: binary.NativeEndian.AppendUint32(nil, ^uint32(DoorMark)), Xor: bit},
		&expr.Meta{Key: expr.MetaKeyMARK, Register: 1, SourceRegister: true},
	})
	return nil
}

func only(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, a.BitLen()) }

func (d *Doors) hook(name string, kind nftables.ChainType, at *nftables.ChainHook, priority nftables.ChainPriority) *nftables.Chain {
	return d.conn.AddChain(&nftables.Chain{Table: d.table, Name: name, Type: kind, Hooknum: at, Priority: &priority})
}

// opensTCP leaves out what conntrack first sees in midstream, such as the connections of a version without doors.
var opensTCP = tcpFlags(flagSYN|flagACK, flagSYN)

func (d *Doors) addRedirect(local netip.Prefix) {
	const echoRequest = 8
	redirect := d.conn.AddChain(&nftables.Chain{Table: d.table, Name: "to-doors"})
	pair := nftables.MustConcatSetType(nftables.TypeIPAddr, nftables.TypeInetService)
	d.maps[false] = &nftables.Set{Table: d.table, ID: 1, Name: "tcp-ports", IsMap: true, KeyType: pair, DataType: pair}
	d.maps[true] = &nftables.Set{Table: d.table, ID: 2, Name: "udp-ports", IsMap: true, KeyType: pair, DataType: pair}
	d.failed = errors.Join(d.conn.AddSet(d.maps[false], nil), d.conn.AddSet(d.maps[true], nil))

	dnat := clause{&expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: word(0), RegProtoMin: word(1)}}
	addRule(d.conn, redirect, opensTCP, concat(daddr, dport), mapped(d.maps[false], word(0)), dnat)
	addRule(d.conn, redirect, isUDP, concat(daddr, dport), mapped(d.maps[true], word(0)), dnat)
	addRule(d.conn, redirect, isICMP, icmpType.is(echoRequest), clause{ // scripts wait for a name with ping
		&expr.Immediate{Register: 1, Data: d.door.AsSlice()}, &expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: 1},
	})
	addRule(d.conn, d.hook("from-pods", nftables.ChainTypeNAT, nftables.ChainHookPrerouting, atDoors), daddr.in(local), goTo(redirect))
	addRule(d.conn, d.hook("from-host", nftables.ChainTypeNAT, nftables.ChainHookOutput, atDoors), daddr.in(local), goTo(redirect))
}

func (d *Doors) addRefuse(local netip.Prefix, guarded bool) {
	const portUnreachable = 3
	refuse := d.conn.AddChain(&nftables.Chain{Table: d.table, Name: "refuse"})
	// A late segment of a healthy connection is not translated either, and a RST would end that.
	addRule(d.conn, refuse, inState(expr.CtStateBitINVALID), verdict(expr.VerdictDrop))
	addRule(d.conn, refuse, isTCP, clause{&expr.Reject{Type: unix.NFT_REJECT_TCP_RST}})
	addRule(d.conn, refuse, clause{&expr.Reject{Type: unix.NFT_REJECT_ICMP_UNREACH, Code: portUnreachable}})

	astray := slices.Concat(daddr.in(local), daddr.compare(expr.CmpOpNeq, only(d.door)), device(expr.MetaKeyOIFNAME, expr.CmpOpNeq, "lo"))
	addRule(d.conn, d.hook("forward", nftables.ChainTypeFilter, nftables.ChainHookForward, beforeFilter), astray, goTo(refuse))
	addRule(d.conn, d.hook("output", nftables.ChainTypeFilter, nftables.ChainHookOutput, beforeFilter), astray, goTo(refuse))

	// The whole range is still local while connections of a version without doors are open.
	input := d.hook("input", nftables.ChainTypeFilter, nftables.ChainHookInput, beforeFilter)
	for _, opens := range []clause{opensTCP, slices.Concat(isUDP, inState(expr.CtStateBitNEW))} {
		addRule(d.conn, input, daddr.in(local), opens, ctStatus(statusDNAT, 0), goTo(refuse))
		if guarded { // against a program that takes a private port on all addresses after this process was killed
			wildcard := clause{&expr.Socket{Key: expr.SocketKeyWildcard, Register: 1}, &expr.Cmp{Register: 1, Data: []byte{1}}}
			addRule(d.conn, input, daddr.in(only(d.door)), opens, wildcard, goTo(refuse))
		}
	}
}

// commit ends a transaction. It fails if the table is not the one that the last one left.
func (d *Doors) commit(ports map[network.Entry]uint16) error {
	d.edit(d.conn.SetDeleteElements, d.ports, ports)
	d.edit(d.conn.SetAddElements, ports, d.ports)
	if d.stamp != nil {
		d.conn.FlushChain(d.stamp)
		d.conn.DelChain(d.stamp)
	}
	d.stamp = d.conn.AddChain(&nftables.Chain{Table: d.table, Name: fmt.Sprintf("version-%016x", rand.Uint64())})
	addRule(d.conn, d.stamp, verdict(expr.VerdictReturn))
	d.ports = maps.Clone(ports)
	if d.failed != nil {
		return d.failed
	}
	return d.conn.Flush()
}

// edit adds or deletes the elements that are in some and not in others.
func (d *Doors) edit(change func(*nftables.Set, []nftables.SetElement) error, some, others map[network.Entry]uint16) {
	elements := map[bool][]nftables.SetElement{}
	for at, port := range some {
		if others[at] != port {
			from, to := addrPortOf(at.Addr(), int32(at.Port())), addrPortOf(d.door, int32(port))
			elements[at.UDP] = append(elements[at.UDP], nftables.SetElement{Key: from[:], Val: to[:]})
		}
	}
	for udp, all := range elements {
		for chunk := range slices.Chunk(all, elementsAtOnce) {
			d.failed = errors.Join(d.failed, change(d.maps[udp], chunk))
		}
	}
}

// DoorPorts lists the private ports in the table that another process has left for a range.
func DoorPorts(local netip.Prefix) (ports []uint16) {
	var c nftables.Conn
	sets, _ := c.GetSets(doorsTable(local))
	for _, set := range sets {
		elements, _ := c.GetSetElements(set)
		for _, e := range elements {
			if len(e.Val) == len(addrPort{}) {
				ports = append(ports, binary.BigEndian.Uint16(e.Val[4:]))
			}
		}
	}
	return ports
}

// RemoveDoors removes the table for a range of Services, if there is one.
func RemoveDoors(local netip.Prefix) error {
	if t := doorsTable(local); hasTable(t) {
		return removeTable(t)
	}
	return nil
}

func doorsTable(local netip.Prefix) *nftables.Table {
	return &nftables.Table{Family: nftables.TableFamilyIPv4, Name: "holon-doors-" + local.Addr().String()}
}

// firstLine shortens the error of a transaction, in which the kernel answers each message.
func firstLine(err error) error {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return errors.New(line)
}
