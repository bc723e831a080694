package nft

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"holon/node/network"
)

var podsTable = &nftables.Table{Family: nftables.TableFamilyIPv4, Name: "holon-pods"}

// RoutePods is RoutePodsBy for a host without link-local addresses.
//
// Deprecated: use RoutePodsBy.
func RoutePods(within, subnet netip.Prefix) error { return RoutePodsBy(within, subnet, nil) }

// RoutePodsBy has pods see each other's own addresses, and keeps those out of all other networks. linkLocal has the cards
// that have only such an IPv4 address, by their names.
func RoutePodsBy(within, subnet netip.Prefix, linkLocal map[string]netip.Addr) error {
	var c nftables.Conn
	resetTable(&c, podsTable)

	// Podman masquerades all that leaves its subnet, and cannot be told not to. The first translation of a connection is the
	// only one, so this chain comes before Podman's and translates an address to itself.
	nat := c.AddChain(&nftables.Chain{
		Table: podsTable, Name: "postrouting", Type: nftables.ChainTypeNAT, Hooknum: nftables.ChainHookPostrouting,
		Priority: nftables.ChainPriorityRef(*nftables.ChainPriorityNATSource - 20),
	})
	leaves := device(expr.MetaKeyOIFNAME, expr.CmpOpEq, network.Tunnel)
	snat := &expr.NAT{Type: expr.NATTypeSourceNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: 1}
	addRule(&c, nat, leaves, saddr.in(within), clause{saddr.load(1), snat})
	// Peers accept no other sources, such as pods that were made before this node had a subnet.
	addRule(&c, nat, leaves, clause{&expr.Immediate{Register: 1, Data: network.Gateway(subnet).AsSlice()}, snat})
	// Masquerading passes over addresses of link scope. It would take the bridge's, which nobody on the LAN can answer.
	for card, own := range linkLocal {
		addRule(&c, nat, device(expr.MetaKeyOIFNAME, expr.CmpOpEq, card), saddr.in(subnet), clause{&expr.Immediate{Register: 1, Data: own.AsSlice()}, snat})
	}

	// Nobody outside passes for a pod, and while the tunnel is down nothing takes the default route unencrypted.
	forward := c.AddChain(&nftables.Chain{
		Table: podsTable, Name: "forward", Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookForward,
		Priority: nftables.ChainPriorityFilter,
	})
	foreign := func(key expr.MetaKey) clause {
		return slices.Concat(device(key, expr.CmpOpNeq, network.Bridge), device(key, expr.CmpOpNeq, network.Tunnel))
	}
	addRule(&c, forward, saddr.in(within), foreign(expr.MetaKeyIIFNAME), verdict(expr.VerdictDrop))
	addRule(&c, forward, daddr.in(within), foreign(expr.MetaKeyOIFNAME), verdict(expr.VerdictDrop))
	if err := c.Flush(); err != nil {
		return fmt.Errorf("write the nftables table %s: %w", podsTable.Name, err)
	}
	return nil
}

// PodsRouted reports whether what RoutePodsBy wrote is still there.
func PodsRouted() bool { return hasTable(podsTable) }

// UnroutePods takes it away.
func UnroutePods() error {
	if !PodsRouted() {
		return nil // also where the kernel has no nftables
	}
	return removeTable(podsTable)
}

// Blocking names a table of the host's firewall that forwards only what it has a rule for, and has none that names a device;
// empty: there is none. What one table drops no other can accept.
//
// Deprecated: a Witness tells what a firewall really drops.
func Blocking(name string) string {
	var c nftables.Conn
	chains, _ := c.ListChains()
	for _, chain := range chains {
		t := chain.Table
		forwards := (t.Family == nftables.TableFamilyIPv4 || t.Family == nftables.TableFamilyINet) &&
			chain.Hooknum != nil && *chain.Hooknum == *nftables.ChainHookForward
		drops := chain.Policy != nil && *chain.Policy == nftables.ChainPolicyDrop || t.Name == "firewalld" // which rejects by its last rule
		if forwards && drops && !slices.ContainsFunc(chains, func(o *nftables.Chain) bool { return *o.Table == *t && mentions(&c, o, name) }) {
			return t.Name
		}
	}
	return ""
}

func mentions(c *nftables.Conn, chain *nftables.Chain, name string) bool {
	rules, err := c.GetRules(chain.Table, chain)
	return err != nil || slices.ContainsFunc(rules, func(r *nftables.Rule) bool { // what cannot be read is not accused
		return slices.ContainsFunc(r.Exprs, func(e expr.Any) bool {
			compared, ok := e.(*expr.Cmp)
			return ok && bytes.HasPrefix(compared.Data, []byte(name))
		})
	})
}
