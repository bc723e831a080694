package nft

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"holon/node/network"
)

// DNAT cannot try a second pod, so the kernel gets only the first try, and the client's TCP makes the second:
//
//  1. A SYN is translated, and noted in the set tried until the pod accepts it.
//  2. If the pod refuses, its RST ends the conntrack entry and is dropped. If it is silent, the entry expires in a second.
//  3. The client repeats the SYN. It is found in tried and left as it is, so it reaches the proxy, which asks pod after pod.
//
// That costs the client a second. The set detours spares it the next ones: for a while it goes straight to the proxy.
// If the pod that refuses is the only one, the client gets its RST: the proxy could only accept it and then reset it.
//
// No rule reads an address from conntrack. The library encodes the direction for that in four bytes instead of one, and the
// kernel logs a warning each time.

// podBridges are the prefixes of bridges with pods: a node's own, Podman's default, and that of a private Podman service.
// What comes in by other devices is left to the proxy.
var podBridges = []string{network.Bridge, "podman", "hln"}

// IsPodBridge reports whether pods whose only way out is this host are behind a device.
func IsPodBridge(device string) bool {
	return slices.ContainsFunc(podBridges, func(prefix string) bool { return strings.HasPrefix(device, prefix) })
}

// Priorities of the chains, relative to the standard ones of NAT, -100 and 100.
const (
	beforeDNAT = -110 // and before the doors
	beforeSNAT = 90   // and so before Podman's
	afterSNAT  = 110  // replies come from the Service's address again
)

func (t *dnatTable) addRules(local netip.Prefix) {
	t.addClients(local)
	t.addFirstTry()
	t.addReplies(local)
	addMasquerade(t.conn, t.hook("sources", nftables.ChainTypeNAT, nftables.ChainHookPostrouting, beforeSNAT), local)
}

func (t *dnatTable) hook(name string, kind nftables.ChainType, at *nftables.ChainHook, priority nftables.ChainPriority) *nftables.Chain {
	return t.conn.AddChain(&nftables.Chain{Table: t.Table, Name: name, Type: kind, Hooknum: at, Priority: &priority})
}

// addClients selects the connections that the kernel can complete.
func (t *dnatTable) addClients(local netip.Prefix) {
	// Conntrack also takes a connection for new that it first sees in midstream. That one has to stay with the proxy.
	opens := slices.Concat(daddr.in(local), tcpFlags(flagSYN|flagACK, flagSYN))
	service, enter := concat(daddr, dport), goTo(t.entry)

	// Loopback addresses do not leave the host, as a source or as a destination.
	host := t.hook("from-host", nftables.ChainTypeNAT, nftables.ChainHookOutput, beforeDNAT)
	addRule(t.conn, host, opens, saddr.compare(expr.CmpOpNeq, netip.MustParsePrefix("127.0.0.0/8")), enter)
	addRule(t.conn, host, opens, service, among(t.loopback), enter)

	// A pod that calls its own Service may be picked itself, and a bridge sends nothing back to where it came from.
	pods := t.hook("from-pods", nftables.ChainTypeNAT, nftables.ChainHookPrerouting, beforeDNAT)
	for _, bridge := range podBridges {
		addRule(t.conn, pods, devices(expr.MetaKeyIIFNAME, bridge), opens,
			service, notAmong(t.loopback), concat(daddr, dport, saddr), notAmong(t.hairpins), enter)
	}
}

// firstTry names the conntrack timeouts of translated connections.
const firstTry = "first-try"

// timeoutDefaults guards a global map that the library writes to when it encodes timeouts.
var timeoutDefaults sync.Mutex

func (t *dnatTable) addFirstTry() {
	const fiveDays = 5 * 24 * 60 * 60 // the kernel's default, of which the library's is a tenth
	timeoutDefaults.Lock()
	defer timeoutDefaults.Unlock()
	t.conn.AddObj(&nftables.NamedObj{Table: t.Table, Name: firstTry, Type: nftables.ObjTypeCtTimeout, Obj: &expr.CtTimeout{
		L3Proto: unix.NFPROTO_IPV4, L4Proto: unix.IPPROTO_TCP,
		Policy: expr.CtStatePolicyTimeout{expr.CtStateTCPSYNSENT: 1, expr.CtStateTCPESTABLISHED: fiveDays},
	}})
	client := concat(daddr, dport, saddr)
	addRule(t.conn, t.entry, isTCP, thisSYN, among(t.tried), client, remember(t.detours))
	addRule(t.conn, t.entry, isTCP, thisSYN, notAmong(t.tried), client, notAmong(t.detours),
		concat(daddr, dport), mapped(t.services, unix.NFT_REG_VERDICT))
}

// thisSYN is the key of the set tried.
var thisSYN = concat(daddr, dport, saddr, sport)

// picker is the chain that picks one of so many pods. It picks at random: it serves many Services, and with a shared
// counter two that are called in turn would each get the same pod every time.
func (t *dnatTable) picker(pods int) *nftables.Chain {
	if t.pickers[pods] == nil {
		t.pickers[pods] = t.conn.AddChain(&nftables.Chain{Table: t.Table, Name: fmt.Sprint("one-of-", pods)})
		addRule(t.conn, t.pickers[pods], isTCP, thisSYN, remember(t.tried),
			clause{&expr.Objref{Type: unix.NFT_OBJECT_CT_TIMEOUT, Name: firstTry}},
			randomBackend(pods), mapped(t.backends, word(0)),
			clause{&expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: word(0), RegProtoMin: word(1)}})
	}
	return t.pickers[pods]
}

// randomBackend loads a key of the map backends. The index goes through the SYN's queueing priority to get a type: nft
// would print a bare number in a key but not read it again, and an operator's saved firewall would fail to load.
func randomBackend(pods int) clause {
	return slices.Concat(clause{
		&expr.Numgen{Register: 1, Type: unix.NFT_NG_RANDOM, Modulus: uint32(pods)},
		&expr.Meta{Key: expr.MetaKeyPRIORITY, Register: 1, SourceRegister: true},
	}, concat(daddr, dport), clause{&expr.Meta{Key: expr.MetaKeyPRIORITY, Register: word(2)}})
}

// addReplies follows what becomes of a first try, and hides a failure from the client.
func (t *dnatTable) addReplies(local netip.Prefix) {
	reply, drop := t.conn.AddChain(&nftables.Chain{Table: t.Table, Name: "reply"}), verdict(expr.VerdictDrop)
	service, answered := concat(saddr, sport), concat(saddr, sport, daddr, dport)
	addRule(t.conn, reply, tcpFlags(flagSYN, flagSYN), answered, forget(t.tried))
	// Conntrack ends an entry at once only if the first reply is a RST, so that of an open connection gets through.
	refused := slices.Concat(tcpFlags(flagRST, flagRST), ctStatus(statusDying, statusDying), answered, among(t.tried))
	addRule(t.conn, reply, refused, service, among(t.sole), answered, forget(t.tried), verdict(expr.VerdictAccept))
	addRule(t.conn, reply, refused, concat(saddr, sport, daddr), remember(t.detours))
	addRule(t.conn, reply, refused, drop) // even if that set is full
	for _, chain := range []*nftables.Chain{
		t.hook("to-host", nftables.ChainTypeFilter, nftables.ChainHookInput, afterSNAT),
		t.hook("to-pods", nftables.ChainTypeFilter, nftables.ChainHookPostrouting, afterSNAT),
	} {
		addRule(t.conn, chain, ctStatus(statusDNAT|statusSeenReply, statusDNAT), unreachableByTCP(local), drop)
		addRule(t.conn, chain, saddr.in(local), translated, goTo(reply))
	}
}

// unreachableByTCP matches ICMP's "destination unreachable" about a TCP segment that was sent to a range.
func unreachableByTCP(within netip.Prefix) clause {
	const unreachable, quoted = 3, 8 // the type, and where the header of that segment begins
	protocol := field{expr.PayloadBaseTransportHeader, quoted + 9, 1}
	sentTo := field{expr.PayloadBaseTransportHeader, quoted + daddr.offset, daddr.length}
	return slices.Concat(isICMP, icmpType.is(unreachable), protocol.is(unix.IPPROTO_TCP), sentTo.in(within))
}

// addMasquerade replaces the client's address where replies would not come back through conntrack otherwise. Filters in
// the forward hook still see the real one.
func addMasquerade(conn *nftables.Conn, chain *nftables.Chain, local netip.Prefix) {
	masquerade := slices.Concat(translated, clause{&expr.Masq{}})

	// A process of the host calls from an address of the range, which every other host takes for its own, too.
	addRule(conn, chain, saddr.in(local), device(expr.MetaKeyOIFNAME, expr.CmpOpNeq, "lo"), masquerade)
	// A pod answers its neighbour across the bridge, where conntrack sees it only with bridge-nf-call-iptables. With that
	// setting the request is bridged as well, has no input device here, and keeps its source. Podman does the same for its host ports.
	for _, bridge := range podBridges {
		addRule(conn, chain, devices(expr.MetaKeyIIFNAME, bridge), devices(expr.MetaKeyOIFNAME, bridge), masquerade)
	}
}
