package roster

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/subnets"
	"holon/node/network"
	"holon/p2p"
	"holon/runtime"
)

// Subnets says which member has which subnet of the pod network, and claims one for this node.
type Subnets struct {
	env    *step.Env
	roster *Roster
	owners subnets.Owners // nil before the first claim
	own    netip.Prefix   // zero: only this host reaches its pods' addresses
	full   bool           // there is no subnet left for this node
	due    bool           // a member record has changed
}

// claim keeps a subnet that nobody else has in this node's record, or none if it takes no part.
func (sn *Subnets) claim() {
	self := sn.roster.byPeer[sn.roster.cfg.Peer]
	if self == nil || self.Left || sn.env.Passive || !sn.due {
		return
	}
	sn.due = false
	before := sn.owners
	sn.owners = sn.subnetOwners()
	subnet, tunnel, about := sn.owners.Choose(&self.Member, sn.roster.cfg.PodRange), sn.roster.cfg.Tunnel, state.MakeKey(state.Nodes, "", sn.env.Node)
	if sn.env.Ablate == step.SubnetRule && self.Subnet.IsValid() {
		subnet = self.Subnet
	}
	full := sn.roster.cfg.PodRange.IsValid() && !subnet.IsValid()
	if full && !sn.full {
		sn.env.Warn(about, "CIDRNotAvailable", "%s has no subnet left for %s, so other hosts reach its pods through Services only; "+
			"give all nodes a larger --pod-range", sn.roster.cfg.PodRange, sn.env.Node)
	}
	if full {
		sn.env.Failing("", "CIDRNotAvailable", step.UntilMended, "the range "+sn.roster.cfg.PodRange.String()+" is full, so other hosts reach its pods through Services only")
	} else {
		sn.env.Mended("", "CIDRNotAvailable")
	}
	if sn.full = full; !subnet.IsValid() {
		tunnel = nil
	}
	if was := self.Subnet; subnet != was || !reflect.DeepEqual(tunnel, self.Tunnel) {
		claim := map[string][]byte{state.MemberSubnet: state.EncodeRegister(subnet), state.MemberTunnel: state.EncodeRegister(tunnel)}
		if err := sn.env.Set(state.MakeKey(state.Members, "", self.Peer), state.MemberUID(self.Peer), claim); err != nil {
			sn.env.Warn(about, "NotWritten", "its subnet: %v", err)
			return
		}
		if sn.owners = sn.subnetOwners(); was.IsValid() && subnet.IsValid() && was != subnet {
			sn.env.Warn(about, "PodCIDRReallocated", "the pods of %s move to %s: %s belongs to an older member, or is not in the range %s",
				sn.env.Node, subnet, was, sn.roster.cfg.PodRange)
		}
	}
	if sn.own != subnet {
		sn.own = subnet
		sn.env.Journal.Note(step.OwnSubnetChanged)
	}
	if len(before)+len(sn.owners) > 0 {
		sn.env.Journal.Note(step.SubnetsChanged)
	}
}

func (sn *Subnets) subnetOwners() subnets.Owners {
	owners := subnets.Owners{}
	for _, b := range sn.roster.byPeer {
		if sn.roster.heirOf(b) == nil || b.peer == sn.roster.cfg.Peer { // a machine that was replaced never gives its subnet back itself
			owners.Add(new(b.Member))
		}
	}
	return owners
}

// Of is where the pods of a node have their addresses; zero: it takes no part.
func (sn *Subnets) Of(node string) netip.Prefix {
	if b := sn.roster.byName[node]; b != nil {
		return sn.owners.Of(&b.Member)
	}
	return netip.Prefix{}
}

// Routes reports whether pods of this node reach an address on another node through the tunnel.
func (sn *Subnets) Routes(node string, a netip.Addr) bool {
	return sn.own.IsValid() && sn.roster.cfg.PodRange.Contains(a) && sn.Of(node).Contains(a)
}

// Lost reports whether a subnet in which a pod was created is no longer this node's.
func (sn *Subnets) Lost(subnet netip.Prefix) bool {
	return subnet.IsValid() && subnet != sn.own && (sn.own.IsValid() || sn.full)
}

// PodNetwork is the network for new pods of this node.
func (sn *Subnets) PodNetwork() runtime.Network {
	if !sn.own.IsValid() {
		return runtime.Network{}
	}
	return runtime.Network{Subnet: sn.own, Bridge: network.Bridge, MTU: network.MTU}
}

// Awaited reports whether a pod that is made now would miss the subnet that this node is about to claim.
func (sn *Subnets) Awaited() bool {
	return sn.roster.cfg.PodRange.IsValid() && sn.roster.byPeer[sn.roster.cfg.Peer] == nil
}

// Overlay describes the pod network for the data path; nil if this node takes no part, or not yet.
func (sn *Subnets) Overlay() *network.Overlay {
	ro := sn.roster
	if !ro.cfg.PodRange.IsValid() || sn.owners == nil {
		return nil
	}
	var others []subnets.Node
	for _, m := range sn.owners {
		if m.Name != sn.env.Node && sn.Of(m.Name) == m.Subnet && !ro.byPeer[p2p.PeerID(m.Peer)].shutOut() {
			others = append(others, subnets.Node{Member: m, Status: ro.Statuses.Of(m.Name), Live: ro.Live(m.Name)})
		}
	}
	slices.SortFunc(others, func(a, b subnets.Node) int { return strings.Compare(a.Name, b.Name) })
	self := subnets.Node{Member: &ro.byPeer[ro.cfg.Peer].Member, Status: ro.Statuses.own}
	return &network.Overlay{Node: sn.env.Node, Subnet: sn.own, Port: ro.cfg.Tunnel.Port, Peers: subnets.Peers(self, others)}
}
