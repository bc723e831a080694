package nft

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"holon/node/network"
)

var publishedTable = &nftables.Table{Family: nftables.TableFamilyIPv4, Name: "holon-ports"}

// afterPodman is added to the standard priorities of NAT. The first translation of a connection is the only one.
const afterPodman = 5

// Publish writes a second copy of the address translation that Podman does for pods: their way out, and their host
// ports. Podman writes its rules once, when a pod starts, so they are gone for good after the reload of a firewall.
// These come after Podman's, and so apply only then.
func Publish(place network.Place, subnet netip.Prefix, ports []network.OpenPort) error {
	var c nftables.Conn
	resetTable(&c, publishedTable)
	hook := func(name string, at *nftables.ChainHook, standard *nftables.ChainPriority) *nftables.Chain {
		return c.AddChain(&nftables.Chain{
			Table: publishedTable, Name: name, Type: nftables.ChainTypeNAT, Hooknum: at, Priority: nftables.ChainPriorityRef(*standard + afterPodman),
		})
	}
	loopback := netip.MustParsePrefix("127.0.0.0/8")
	toPods := c.AddChain(&nftables.Chain{Table: publishedTable, Name: "to-pods"})
	// Clients on this host get their replies only if those pass through conntrack: the host by loopback, and pods.
	near := []clause{saddr.in(loopback), device(expr.MetaKeyIIFNAME, expr.CmpOpEq, network.Bridge)}
	for _, p := range ports {
		if p.Use != network.Published || !subnet.Contains(p.Pod.Addr()) || p.HostIP.Is6() {
			continue
		}
		near = append(near, slices.Concat(saddr.in(only(p.Pod.Addr())), daddr.in(only(p.Pod.Addr())))) // bridged, so by no device
		var address clause
		if p.HostIP.IsValid() {
			address = daddr.in(only(p.HostIP))
		}
		addRule(&c, toPods, address, l4proto(protocolNumbers[p.Protocol]), clause{
			dport.load(1), &expr.Cmp{Register: 1, Data: binary.BigEndian.AppendUint16(nil, p.Port)},
			&expr.Immediate{Register: 1, Data: p.Pod.Addr().AsSlice()},
			&expr.Immediate{Register: 2, Data: binary.BigEndian.AppendUint16(nil, p.Pod.Port())},
			&expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: 1, RegProtoMin: 2},
		})
	}
	isLocal := clause{
		&expr.Fib{Register: 1, FlagDADDR: true, ResultADDRTYPE: true},
		&expr.Cmp{Register: 1, Data: binary.NativeEndian.AppendUint32(nil, unix.RTN_LOCAL)},
	}
	notService := daddr.compare(expr.CmpOpNeq, place.Local)
	// A neighbour on the LAN can address a packet to 127.0.0.1, where a port was published to keep it out.
	addRule(&c, hook("prerouting", nftables.ChainHookPrerouting, nftables.ChainPriorityNATDest),
		isLocal, notService, daddr.compare(expr.CmpOpNeq, loopback), jump(toPods))
	addRule(&c, hook("output", nftables.ChainHookOutput, nftables.ChainPriorityNATDest), isLocal, notService, jump(toPods))

	out, masquerade := hook("postrouting", nftables.ChainHookPostrouting, nftables.ChainPriorityNATSource), clause{&expr.Masq{}}
	addRule(&c, out, saddr.in(subnet), daddr.compare(expr.CmpOpNeq, place.Pods),
		daddr.compare(expr.CmpOpNeq, netip.MustParsePrefix("224.0.0.0/4")), masquerade)
	for _, from := range near {
		addRule(&c, out, from, daddr.in(subnet), translated, masquerade)
	}
	if err := c.Flush(); err != nil {
		return fmt.Errorf("write the nftables table %s: %w", publishedTable.Name, err)
	}
	return nil
}

// IsPublished reports whether what Publish wrote is still there.
func IsPublished() bool { return hasTable(publishedTable) }

// Unpublish takes it away.
func Unpublish() error { return removeTable(publishedTable) }
