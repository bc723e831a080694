package firewall

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"holon/node/network"
)

// A packet has to be accepted by every firewall on its way, so a table of holon's own cannot help pods past Docker's or
// ufw's. They need rules in iptables itself. Those are in chains of holon's, which get a packet only just before the
// owner's firewall would refuse it for want of a rule: what the owner has forbidden stays forbidden.

const (
	ownPrefix = "HOLON-"
	ownPorts  = ownPrefix + "PORTS"
	// formerSuffix ends the rules that earlier versions appended to the built-in chains.
	formerSuffix = " -m comment --comment holon-pods -j ACCEPT"
)

var builtins = []string{"INPUT", "FORWARD", "OUTPUT"}

func isOwn(chain string) bool { return strings.HasPrefix(chain, ownPrefix) }

// passes are the rules of holon's chains, by chain.
type passes map[string][]string

// passesFor returns what pods need from the chains that are closed. It opens a host port only as far as INPUT does.
func (s ruleset) passesFor(services netip.Prefix, ports []network.OpenPort) passes {
	const bridge, tunnel, replies = network.Bridge, network.Tunnel, " -m conntrack --ctstate RELATED,ESTABLISHED"
	accepted := map[string][]string{
		"INPUT": {
			fmt.Sprintf("-d %s -i %s", services, bridge), "-i " + bridge + replies, "-i " + tunnel + replies,
			fmt.Sprintf("-d %s -i lo", services),
		},
		"FORWARD": {"-i " + bridge, "-i " + tunnel, "-o " + bridge + replies, "-o " + tunnel + replies + ",DNAT"},
		"OUTPUT":  {"-o " + bridge, "-o " + tunnel, "-d " + services.String()},
	}
	p := passes{}
	for _, chain := range builtins {
		if _, closed := s.ending(chain); closed {
			for _, match := range accepted[chain] {
				p[ownPrefix+chain] = append(p[ownPrefix+chain], match+" -j ACCEPT")
			}
		}
	}
	if forward := ownPrefix + "FORWARD"; p[forward] != nil {
		p[forward], p[ownPorts] = append(p[forward], "-o "+bridge+" -m conntrack --ctstate DNAT -j "+ownPorts), nil
		for _, port := range ports {
			if port.Use == network.Published && !port.HostIP.Is6() && !port.HostIP.IsLoopback() {
				p[ownPorts] = append(p[ownPorts], s.admissions(port)...)
			}
		}
	}
	return p
}

var ownChains = []string{ownPrefix + "INPUT", ownPrefix + "FORWARD", ownPrefix + "OUTPUT", ownPorts}

// onlyLogs reports whether a rule, or the chain that it jumps to, does nothing but log. holon's own jump is passed over, too.
func (s ruleset) onlyLogs(r rule) bool {
	logs := func(r rule) bool { return r.target == "LOG" || r.target == "NFLOG" }
	inner, jumps := s.chains[r.target]
	return logs(r) || isOwn(r.target) || jumps && !slices.ContainsFunc(inner, func(r rule) bool { return !logs(r) })
}

// script is the input for 'iptables-restore --noflush' that leaves exactly these passes, in one transaction.
// It is empty if there are none and none are wanted.
func (s ruleset) script(want passes) string {
	var declare, edit, remove []string
	for _, chain := range ownChains {
		rules, wanted := want[chain]
		if _, exists := s.chains[chain]; exists || wanted {
			declare = append(declare, ":"+chain+" - [0:0]") // creates it, or empties it
			if !wanted {
				remove = append(remove, "-X "+chain)
			}
		}
		for _, r := range rules {
			edit = append(edit, "-A "+chain+" "+r)
		}
	}
	for _, chain := range builtins {
		at, _ := s.ending(chain)
		for at > 0 && s.onlyLogs(s.chains[chain][at-1]) { // or what holon accepts would be logged as blocked
			at--
		}
		for i, r := range slices.Backward(s.chains[chain]) {
			if isOwn(r.target) || strings.HasSuffix(r.text, formerSuffix) {
				edit = append(edit, "-D "+chain+" "+r.text)
				if i < at {
					at--
				}
			}
		}
		if want[ownPrefix+chain] != nil {
			edit = append(edit, fmt.Sprintf("-I %s %d -j %s", chain, at+1, ownPrefix+chain))
		}
	}
	if len(declare)+len(edit) == 0 {
		return ""
	}
	return strings.Join(slices.Concat([]string{"*filter"}, declare, edit, remove, []string{"COMMIT\n"}), "\n")
}
