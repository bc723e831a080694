package nft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"holon/node/network"
)

// lastingRulesMax bounds the table, which is written in one transaction. Services beyond it are found by their pods' addresses.
const lastingRulesMax = 4096

// Lasting keeps the table that translates the lasting addresses of Services to those of their pods, on all ports. An address
// without pods is left to the table of doors, which refuses its clients. It is used by one goroutine at a time.
type Lasting struct {
	conn  *nftables.Conn              // nil: there is no table of this process
	stamp *nftables.Chain             // see dnatTable.version
	pods  map[netip.Addr][]netip.Addr // what the kernel has
}

// Apply brings the kernel up to date, and restores the table if it was flushed. It reports whether anything was written.
func (l *Lasting) Apply(place network.Place, services network.Services) (changed bool, err error) {
	next := lastingPlan(place, services)
	switch {
	case len(next) == 0 && l.conn == nil:
		return false, nil
	case len(next) == 0:
		return true, l.Close(place.Local)
	case maps.EqualFunc(next, l.pods, slices.Equal) && l.Intact():
		return false, nil
	}
	if err := l.write(place.Local, next); err != nil {
		return true, errors.Join(fmt.Errorf("write the nftables table %s: %w", lastingTable(place.Local).Name, firstLine(err)), l.Close(place.Local))
	}
	return true, nil
}

// Pods lists the addresses that the table has, each with the pods that it leads to. The map never changes.
func (l *Lasting) Pods() map[netip.Addr][]netip.Addr { return l.pods }

// Intact is false if the table was flushed or replaced since it was written.
func (l *Lasting) Intact() bool {
	if l.conn == nil {
		return true
	}
	rules, err := l.conn.GetRules(l.stamp.Table, l.stamp)
	return err == nil && len(rules) > 0
}

func lastingPlan(place network.Place, services network.Services) map[netip.Addr][]netip.Addr {
	plan, rules := map[netip.Addr][]netip.Addr{}, 0
	lasting := slices.DeleteFunc(slices.Collect(maps.Values(services)), func(s *network.Service) bool { return !place.Here(s.Lasting).IsValid() })
	slices.SortFunc(lasting, func(a, b *network.Service) int { return a.Lasting.Compare(b.Lasting) })
	for _, s := range lasting {
		pods := s.Behind()
		unreached := len(pods) == 0 && slices.ContainsFunc(s.Endpoints, func(e network.Endpoint) bool { return e.Address.IsLoopback() })
		if !unreached && len(pods) <= backendsMax && rules+len(pods) <= lastingRulesMax {
			plan[place.Here(s.Lasting)], rules = pods, rules+len(pods)
		}
	}
	return plan
}

// write replaces the table in one transaction, so open connections keep their translation.
func (l *Lasting) write(local netip.Prefix, plan map[netip.Addr][]netip.Addr) (err error) {
	if l.conn == nil {
		l.conn, err = nftables.New(nftables.AsLasting(), nftables.WithSockOptions(func(c *netlink.Conn) error {
			return errors.Join(c.SetWriteBuffer(transactionMax), c.SetReadBuffer(transactionMax))
		}))
		if err != nil {
			return err
		}
	}
	c, table := l.conn, lastingTable(local)
	resetTable(c, table)
	hook := func(name string, at *nftables.ChainHook, priority nftables.ChainPriority) *nftables.Chain {
		return c.AddChain(&nftables.Chain{Table: table, Name: name, Type: nftables.ChainTypeNAT, Hooknum: at, Priority: &priority})
	}
	toPods := c.AddChain(&nftables.Chain{Table: table, Name: "to-pods"})
	for _, address := range slices.SortedFunc(maps.Keys(plan), netip.Addr.Compare) {
		for i, pod := range plan[address] {
			addRule(c, toPods, daddr.in(only(address)), oneIn(len(plan[address])-i), clause{
				&expr.Immediate{Register: 1, Data: pod.AsSlice()}, &expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: 1},
			})
		}
	}
	// Conntrack takes a connection that it has forgotten for a new one. That has to be refused, so that its client notices.
	fromHost, fromPods := hook("from-host", nftables.ChainHookOutput, beforeDNAT), hook("from-pods", nftables.ChainHookPrerouting, beforeDNAT)
	for _, opens := range []clause{opensTCP, isUDP, isICMP} {
		addRule(c, fromHost, daddr.in(local), opens, goTo(toPods))
		for _, bridge := range podBridges {
			addRule(c, fromPods, daddr.in(local), devices(expr.MetaKeyIIFNAME, bridge), opens, goTo(toPods))
		}
	}
	addMasquerade(c, hook("sources", nftables.ChainHookPostrouting, beforeSNAT), local)
	l.stamp, l.pods = c.AddChain(&nftables.Chain{Table: table, Name: fmt.Sprintf("version-%016x", rand.Uint64())}), plan
	addRule(c, l.stamp, verdict(expr.VerdictReturn))
	return c.Flush()
}

// oneIn matches one of n packets at random.
func oneIn(n int) clause {
	if n == 1 {
		return nil
	}
	return clause{
		&expr.Numgen{Register: 1, Type: unix.NFT_NG_RANDOM, Modulus: uint32(n)},
		&expr.Cmp{Register: 1, Data: binary.NativeEndian.AppendUint32(nil, 0)},
	}
}

// HandOver leaves the table to the next process, whose clients still have these addresses.
func (l *Lasting) HandOver() {
	if l.conn != nil {
		_ = l.conn.CloseLasting()
	}
	*l = Lasting{}
}

// Close removes the table of a range.
func (l *Lasting) Close(local netip.Prefix) error {
	l.HandOver()
	return RemoveLasting(local)
}

// RemoveLasting removes the table for a range of Services, if there is one.
func RemoveLasting(local netip.Prefix) error {
	if t := lastingTable(local); hasTable(t) {
		return removeTable(t)
	}
	return nil
}

func lastingTable(local netip.Prefix) *nftables.Table {
	return &nftables.Table{Family: nftables.TableFamilyIPv4, Name: "holon-lasting-" + local.Addr().String()}
}
