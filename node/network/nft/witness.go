package nft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// Hook is a place where firewalls judge packets, under nft's name.
type Hook string

const (
	Input   Hook = "input"
	Forward Hook = "forward"
	Output  Hook = "output"
)

var hookNumbers = map[Hook]*nftables.ChainHook{
	Input: nftables.ChainHookInput, Forward: nftables.ChainHookForward, Output: nftables.ChainHookOutput,
}

// FirstProbePort is the lowest source port of a probe. It is above those that Linux gives to clients.
const FirstProbePort = 61000

// The witness looks before and after every chain that a firewall would have.
const (
	beforeFirewalls = -1000
	afterFirewalls  = 1000
)

// isProbe lets probes through holon's own NetworkPolicies, which are not what they ask about. A pod cannot fake it:
// the kernel clears the mark of a packet that leaves its namespace.
var (
	probeMark = binary.NativeEndian.AppendUint32(nil, 0x68000168)
	isProbe   = clause{&expr.Meta{Key: expr.MetaKeyMARK, Register: 1}, &expr.Cmp{Register: 1, Data: probeMark}}
)

// Witness notes which probes enter each hook and which come out of it, whatever firewall is in between. It drops those
// that come out, and the firewall's refusals, so that no program and no other machine ever sees them.
type Witness struct {
	table           *nftables.Table
	entered, passed map[Hook]*nftables.Set
}

// NewWitness watches for packets with an IP identification, from some addresses.
func NewWitness(id uint16, sources []netip.Addr) (*Witness, error) {
	var c nftables.Conn
	w := &Witness{table: witnessTable, entered: map[Hook]*nftables.Set{}, passed: map[Hook]*nftables.Set{}}
	resetTable(&c, w.table)
	identification := field{expr.PayloadBaseNetworkHeader, 4, 2}
	probe := slices.Concat(clause{identification.load(1), &expr.Cmp{Register: 1, Data: binary.BigEndian.AppendUint16(nil, id)}}, probePort(sport))
	mark := clause{&expr.Immediate{Register: 1, Data: probeMark}, &expr.Meta{Key: expr.MetaKeyMARK, Register: 1, SourceRegister: true}}
	drop := verdict(expr.VerdictDrop)
	var errs []error
	watch := func(name string, hook Hook, priority nftables.ChainPriority, then clause) (*nftables.Chain, *nftables.Set) {
		set := &nftables.Set{Table: w.table, Name: name, KeyType: nftables.TypeInetService, Dynamic: true}
		errs = append(errs, c.AddSet(set, nil))
		chain := c.AddChain(&nftables.Chain{Table: w.table, Name: name, Type: nftables.ChainTypeFilter, Hooknum: hookNumbers[hook], Priority: &priority})
		addRule(&c, chain, probe, concat(sport), remember(set), then)
		return chain, set
	}
	for hook := range hookNumbers {
		var first *nftables.Chain
		first, w.entered[hook] = watch("entered-"+string(hook), hook, beforeFirewalls, mark)
		_, w.passed[hook] = watch("passed-"+string(hook), hook, afterFirewalls, drop)
		if hook != Output {
			continue
		}
		// An ICMP error quotes the packet that it is about after its own eight bytes.
		quoted := clause{field{expr.PayloadBaseTransportHeader, 8 + 4, 2}.load(1), &expr.Cmp{Register: 1, Data: binary.BigEndian.AppendUint16(nil, id)}}
		for _, source := range sources {
			to := daddr.in(only(source))
			addRule(&c, first, to, isICMP, quoted, drop)
			addRule(&c, first, to, tcpFlags(flagRST, flagRST), probePort(dport), drop)
		}
	}
	if err := errors.Join(append(errs, c.Flush())...); err != nil {
		return nil, fmt.Errorf("write the nftables table %s: %w", w.table.Name, err)
	}
	return w, nil
}

var witnessTable = &nftables.Table{Family: nftables.TableFamilyIPv4, Name: "holon-probe"}

func probePort(f field) clause {
	return clause{f.load(1), &expr.Cmp{Op: expr.CmpOpGte, Register: 1, Data: binary.BigEndian.AppendUint16(nil, FirstProbePort)}}
}

// Stopped returns the hook in which each probe was dropped, by source port, and which probes came out of one. A probe
// that is in neither never got as far as a firewall.
func (w *Witness) Stopped() (stopped map[uint16]Hook, passed map[uint16]bool, err error) {
	var c nftables.Conn
	stopped, passed = map[uint16]Hook{}, map[uint16]bool{}
	for hook := range hookNumbers {
		in, err1 := c.GetSetElements(w.entered[hook])
		out, err2 := c.GetSetElements(w.passed[hook])
		if err := errors.Join(err1, err2); err != nil {
			return nil, nil, fmt.Errorf("read the nftables table %s: %w", w.table.Name, err)
		}
		for _, e := range in {
			stopped[binary.BigEndian.Uint16(e.Key)] = hook
		}
		for _, e := range out {
			port := binary.BigEndian.Uint16(e.Key)
			delete(stopped, port)
			passed[port] = true
		}
	}
	return stopped, passed, nil
}

// RemoveWitness takes the table away, also that of a process that was killed.
func RemoveWitness() error { return removeTable(witnessTable) }

// Generation changes with every change to nftables.
func Generation() (uint32, error) {
	c, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
	if err != nil {
		return 0, err
	}
	defer func() { _ = c.Close() }()
	const headerBytes = 4 // family, version, resource
	answers, err := c.Execute(netlink.Message{
		Header: netlink.Header{Type: unix.NFNL_SUBSYS_NFTABLES<<8 | unix.NFT_MSG_GETGEN, Flags: netlink.Request},
		Data:   make([]byte, headerBytes),
	})
	if err != nil || len(answers) != 1 || len(answers[0].Data) < headerBytes {
		return 0, errors.Join(errors.New("ask for the generation of nftables"), err)
	}
	attributes, err := netlink.UnmarshalAttributes(answers[0].Data[headerBytes:])
	for _, a := range attributes {
		if a.Type == unix.NFTA_GEN_ID && len(a.Data) == 4 {
			return binary.BigEndian.Uint32(a.Data), nil
		}
	}
	return 0, errors.Join(errors.New("nftables names no generation"), err)
}

// Wall is a base chain of somebody else that may drop packets.
type Wall struct {
	Family, Table, Chain string
	Hook                 Hook
}

// Walls lists them, except those that iptables keeps in nftables. It only serves to word advice.
func Walls() (walls []Wall) {
	var c nftables.Conn
	chains, _ := c.ListChains()
	families := map[nftables.TableFamily]string{nftables.TableFamilyIPv4: "ip", nftables.TableFamilyINet: "inet"}
	for _, chain := range chains {
		t := chain.Table
		if families[t.Family] == "" || chain.Hooknum == nil || chain.Type != nftables.ChainTypeFilter ||
			strings.HasPrefix(t.Name, "holon") || t.Name == "netavark" {
			continue
		}
		for hook, number := range hookNumbers {
			ofIptables := t.Family == nftables.TableFamilyIPv4 && chain.Name == strings.ToUpper(string(hook))
			if *chain.Hooknum == *number && !ofIptables && mayDrop(&c, chain) {
				walls = append(walls, Wall{families[t.Family], t.Name, chain.Name, hook})
			}
		}
	}
	return walls
}

func mayDrop(c *nftables.Conn, chain *nftables.Chain) bool {
	if chain.Policy != nil && *chain.Policy == nftables.ChainPolicyDrop {
		return true
	}
	rules, err := c.GetRules(chain.Table, chain)
	return err != nil || slices.ContainsFunc(rules, func(r *nftables.Rule) bool {
		return slices.ContainsFunc(r.Exprs, func(e expr.Any) bool {
			_, rejects := e.(*expr.Reject)
			v, decides := e.(*expr.Verdict)
			return rejects || decides && v.Kind != expr.VerdictAccept && v.Kind != expr.VerdictReturn
		})
	})
}
