package network

import (
	"net/netip"
	"slices"
)

// Policy is all NetworkPolicies of a cluster, compiled for one node: selectors and names of ports are resolved.
// The zero value allows everything. It never changes once it is made.
type Policy struct {
	Node      string       `json:",omitempty"`
	Addresses []netip.Addr `json:",omitempty"` // of the node's host; other nodes know it by the first
	Pods      []Pod        `json:",omitempty"`
	Groups    []Group      `json:",omitempty"`
}

// Allows reports whether one direction of a pod is open to a peer; see Group.Has.
func (p *Policy) Allows(i *Isolation, peer int, a netip.Addr, protocol string, port uint16) bool {
	return !i.Isolated() || slices.ContainsFunc(i.Allows, func(r PolicyRule) bool {
		return r.Covers(protocol, port) && p.Groups[r.Group].Has(peer, a)
	})
}

// Party is one end of a connection: a pod, a node itself (no Pod), or something outside the cluster (no Node either).
type Party struct {
	Node, Namespace, Pod string     `json:",omitempty"`
	Address              netip.Addr `json:",omitzero"`
}

// IngressController is the pod that requests through an Ingress seem to come from. It runs on no node, so it is
// judged alike on all of them.
var IngressController = Party{Namespace: "ingress-nginx", Pod: "holon:ingress"}

// Pod is one with a network of its own.
type Pod struct {
	Party
	// Routed says that on this node the address means this pod. Without subnets, all hosts use the same addresses.
	Routed          bool      `json:",omitempty"`
	Ingress, Egress Isolation `json:",omitzero"`
}

// Isolation restricts one direction of a pod to the connections that match any of its rules.
type Isolation struct {
	By     []string     `json:",omitempty"` // names of the policies; none: the pod is not isolated
	Allows []PolicyRule `json:",omitempty"`
}

// Isolated reports whether any policy applies.
func (i *Isolation) Isolated() bool { return len(i.By) > 0 }

// PolicyRule matches connections by their other end and their destination port.
type PolicyRule struct {
	Group int         // an index into Policy.Groups
	Ports []PortRange `json:",omitempty"` // none: all ports of all protocols
}

// Covers reports whether the rule applies to a destination port.
func (r *PolicyRule) Covers(protocol string, port uint16) bool {
	return len(r.Ports) == 0 || slices.ContainsFunc(r.Ports, func(p PortRange) bool {
		return p.Protocol == protocol && p.First <= port && port <= p.Last
	})
}

// PortRange includes both of its ends.
type PortRange struct {
	Protocol    string // "TCP", "UDP" or "SCTP"
	First, Last uint16
}

// Group is the peers of a rule.
type Group struct {
	All    bool        `json:",omitempty"`
	Pods   []int       `json:",omitempty"` // indexes into Policy.Pods, sorted
	Ranges []AddrRange `json:",omitempty"`
}

// Has reports whether a peer is in the group, by its index into Policy.Pods (negative: it is no pod) or its address.
func (g *Group) Has(pod int, a netip.Addr) bool {
	_, listed := slices.BinarySearch(g.Pods, pod)
	return g.All || listed || slices.ContainsFunc(g.Ranges, func(r AddrRange) bool { return !a.Less(r.First) && !r.Last.Less(a) })
}

// AddrRange includes both of its ends, which are of one family.
type AddrRange struct{ First, Last netip.Addr }
