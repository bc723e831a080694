package nft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"holon/node/network"
)

// The table of policies judges the first packet of each connection:
//
//	forward      between pods and anything else, after DNAT; br_netfilter shows it what stays on a bridge
//	input        from pods to this host; the proxy judges what is meant for Services
//	egress       jumps to from-ADDRESS for each pod that is isolated
//	ingress      jumps to to-ADDRESS likewise
//	from-, to-   return what a rule allows, and drop the rest
//
// There is no output chain, so the host reaches its pods: probes do, and the proxy.

// Bounds.
const (
	elementsAtOnce = 1024     // in one message, whose attributes hold 64 KiB
	transactionMax = 64 << 20 // bytes of one transaction, and of the kernel's answers to it
)

var protocolNumbers = map[string]byte{"TCP": unix.IPPROTO_TCP, "UDP": unix.IPPROTO_UDP, "SCTP": unix.IPPROTO_SCTP}

// filterWriter is one transaction.
type filterWriter struct {
	*nftables.Conn
	table *nftables.Table
	sets  map[int]*nftables.Set // by group
}

// write replaces the rules in one transaction. stamp names an unused chain, by which they are recognized.
func (f *filter) write(stamp string) error {
	bridges, err := bridgesOf(f.pods)
	if err != nil {
		return err
	}
	conn, err := nftables.New(nftables.WithSockOptions(func(c *netlink.Conn) error {
		return errors.Join(c.SetWriteBuffer(transactionMax), c.SetReadBuffer(transactionMax))
	}))
	if err != nil {
		return err
	}
	w := filterWriter{Conn: conn, table: policyTable(f.services), sets: map[int]*nftables.Set{}}
	if err := w.empty(); err != nil {
		return err
	}
	for group, ranges := range f.groups {
		if err := w.addGroup(group, ranges); err != nil {
			return err
		}
	}
	egress, ingress := w.chain("egress"), w.chain("ingress")
	for i := range f.pods {
		pod := &f.pods[i]
		w.isolate(egress, "from-", pod.Address, &pod.Egress, saddr, daddr)
		w.isolate(ingress, "to-", pod.Address, &pod.Ingress, daddr, saddr)
	}

	forward := w.hook("forward", nftables.ChainHookForward, bridges)
	addRule(conn, forward, jump(egress))
	addRule(conn, forward, jump(ingress))

	// On a kernel that cannot redirect, the range of Services is local, and a program of the host on all addresses answers there.
	input := w.hook("input", nftables.ChainHookInput, bridges)
	wildcard := clause{&expr.Socket{Key: expr.SocketKeyWildcard, Register: 1}, &expr.Cmp{Register: 1, Data: []byte{1}}}
	addRule(conn, input, isIPv4, daddr.in(f.services), wildcard, jump(egress))
	addRule(conn, input, isIPv4, daddr.compare(expr.CmpOpNeq, f.services), jump(egress))

	addRule(conn, w.chain(stamp), verdict(expr.VerdictReturn))
	return conn.Flush()
}

// empty leaves the base chains hooked. If they were replaced, a packet could pass the new ones before they have rules,
// and the old ones after.
func (w *filterWriter) empty() error {
	w.FlushTable(w.AddTable(w.table))
	if !hasTable(w.table) {
		return nil
	}
	chains, err := w.ListChainsOfTableFamily(w.table.Family)
	if err != nil {
		return err
	}
	for _, c := range chains {
		if c.Table.Name == w.table.Name && c.Hooknum == nil {
			w.DelChain(c)
		}
	}
	sets, err := w.GetSets(w.table)
	for _, s := range sets {
		w.DelSet(s)
	}
	return err
}

func (w *filterWriter) addGroup(group int, ranges []network.AddrRange) error {
	set := &nftables.Set{Table: w.table, Name: fmt.Sprint("peers-", group), KeyType: nftables.TypeIPAddr, Interval: true}
	w.sets[group] = set
	var elements []nftables.SetElement
	for _, r := range ranges {
		elements = append(elements, nftables.SetElement{Key: r.First.AsSlice()})
		if end := r.Last.Next(); end.IsValid() {
			elements = append(elements, nftables.SetElement{Key: end.AsSlice(), IntervalEnd: true})
		}
	}
	err := w.AddSet(set, nil)
	for some := range slices.Chunk(elements, elementsAtOnce) {
		err = errors.Join(err, w.SetAddElements(set, some))
	}
	return err
}

func (w *filterWriter) chain(name string) *nftables.Chain {
	return w.AddChain(&nftables.Chain{Table: w.table, Name: name})
}

// hook begins a base chain with what needs no judging.
func (w *filterWriter) hook(name string, at *nftables.ChainHook, bridges []string) *nftables.Chain {
	chain := w.AddChain(&nftables.Chain{
		Table: w.table, Name: name, Type: nftables.ChainTypeFilter, Hooknum: at, Priority: nftables.ChainPriorityFilter,
	})
	open := binary.NativeEndian.AppendUint32(nil, expr.CtStateBitESTABLISHED|expr.CtStateBitRELATED)
	addRule(w.Conn, chain, clause{
		&expr.Ct{Key: expr.CtKeySTATE, Register: 1},
		&expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: 4, Mask: open, Xor: make([]byte, 4)},
		&expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: make([]byte, 4)},
	}, verdict(expr.VerdictAccept))
	addRule(w.Conn, chain, isProbe, verdict(expr.VerdictAccept))
	// Pods give themselves link-local IPv6 addresses that no policy knows.
	for _, bridge := range bridges {
		for _, side := range []expr.MetaKey{expr.MetaKeyIIFNAME, expr.MetaKeyOIFNAME} {
			addRule(w.Conn, chain, isIPv6, device(side, expr.CmpOpEq, bridge), verdict(expr.VerdictDrop))
		}
	}
	return chain
}

// isolate adds the chain for one direction of a pod, whose address is in the field own.
func (w *filterWriter) isolate(all *nftables.Chain, prefix string, pod netip.Addr, i *network.Isolation, own, peer field) {
	if !i.Isolated() {
		return
	}
	chain, itself, allow := w.chain(prefix+pod.String()), netip.PrefixFrom(pod, pod.BitLen()), verdict(expr.VerdictReturn)
	addRule(w.Conn, all, isIPv4, own.in(itself), jump(chain))
	addRule(w.Conn, chain, isIPv4, peer.in(itself), allow)
	for _, r := range i.Allows {
		var peers clause
		if set := w.sets[r.Group]; set != nil {
			peers = slices.Concat(isIPv4, concat(peer), among(set))
		}
		if len(r.Ports) == 0 {
			addRule(w.Conn, chain, peers, allow)
		}
		for _, ports := range r.Ports {
			addRule(w.Conn, chain, peers, toPorts(ports), allow)
		}
	}
	addRule(w.Conn, chain, clause{&expr.Counter{}}, verdict(expr.VerdictDrop))
}

var isIPv4, isIPv6 = metaIs(expr.MetaKeyNFPROTO, unix.NFPROTO_IPV4), metaIs(expr.MetaKeyNFPROTO, unix.NFPROTO_IPV6)

func metaIs(key expr.MetaKey, value byte) clause {
	return clause{&expr.Meta{Key: key, Register: 1}, &expr.Cmp{Register: 1, Data: []byte{value}}}
}

func toPorts(r network.PortRange) clause {
	first, last := binary.BigEndian.AppendUint16(nil, r.First), binary.BigEndian.AppendUint16(nil, r.Last)
	within := &expr.Range{Op: expr.CmpOpEq, Register: 1, FromData: first, ToData: last}
	return append(metaIs(expr.MetaKeyL4PROTO, protocolNumbers[r.Protocol]), dport.load(1), within)
}

func jump(to *nftables.Chain) clause {
	return clause{&expr.Verdict{Kind: expr.VerdictJump, Chain: to.Name}}
}
