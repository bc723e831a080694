package core

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/node/core/subnets"
	"holon/node/network"
	"holon/runtime"
)

// overlay is the pod network of this view.
type overlay struct {
	owners subnets.Owners
	own    netip.Prefix     // zero: this node's pods have addresses that only their host reaches
	full   bool             // there is no subnet left for it
	told   *network.Overlay // what the data path knows
}

// SubnetRule is that of two members with one subnet the younger claims another.
const SubnetRule Rule = "subnet"

// claimSubnet keeps a subnet that nobody else has in this node's record, or none if it takes no part.
func (c *Core) claimSubnet() {
	x, self := &c.overlay, c.members.byPeer[c.cfg.Peer]
	if self == nil || self.Left || c.cfg.Passive || !c.todo.take(toClaim) {
		return
	}
	before := x.owners
	x.owners = c.subnetOwners()
	subnet, tunnel, about := x.owners.Choose(&self.Member, c.cfg.PodRange), c.cfg.Tunnel, state.MakeKey(state.Nodes, "", c.cfg.Node)
	if c.cfg.Ablate == SubnetRule && self.Subnet.IsValid() {
		subnet = self.Subnet
	}
	full := c.cfg.PodRange.IsValid() && !subnet.IsValid()
	if full && !x.full {
		c.fact(true, about, "CIDRNotAvailable", "%s has no subnet left for %s, so other hosts reach its pods through Services only; "+
			"give all nodes a larger --pod-range", c.cfg.PodRange, c.cfg.Node)
	}
	if x.full = full; !subnet.IsValid() {
		tunnel = nil
	}
	if was := self.Subnet; subnet != was || !reflect.DeepEqual(tunnel, self.Tunnel) {
		claim := map[string][]byte{state.MemberSubnet: state.EncodeRegister(subnet), state.MemberTunnel: state.EncodeRegister(tunnel)}
		if err := c.set(state.MakeKey(state.Members, "", self.Peer), state.MemberUID(self.Peer), claim); err != nil {
			c.fact(true, about, "NotWritten", "its subnet: %v", err)
			return
		}
		if x.owners = c.subnetOwners(); was.IsValid() && subnet.IsValid() && was != subnet {
			c.fact(true, about, "PodCIDRReallocated", "the pods of %s move to %s: %s belongs to an older member, or is not in the range %s",
				c.cfg.Node, subnet, was, c.cfg.PodRange)
		}
	}
	if x.own != subnet {
		x.own = subnet
		c.readdressed()
	}
	if len(before)+len(x.owners) > 0 {
		c.reroute()
	}
}

func (c *Core) subnetOwners() subnets.Owners {
	owners := subnets.Owners{}
	for _, b := range c.members.byPeer {
		if c.members.heirOf(b) == nil || b.peer == c.cfg.Peer { // a machine that was replaced never gives its subnet back itself
			owners.Add(new(b.Member))
		}
	}
	return owners
}

// subnetOf is where the pods of a node have their addresses; zero: it takes no part.
func (c *Core) subnetOf(node string) netip.Prefix {
	if b := c.members.byName[node]; b != nil {
		return c.overlay.owners.Of(&b.Member)
	}
	return netip.Prefix{}
}

// routed reports whether pods of this node reach one of another host by its address.
func (c *Core) routed(e *network.Endpoint) bool {
	return e.Far && c.overlay.own.IsValid() && c.cfg.PodRange.Contains(e.Address) && c.subnetOf(e.Node).Contains(e.Address)
}

// podNetwork is where new pods of this node go.
func (c *Core) podNetwork() runtime.Network {
	if !c.overlay.own.IsValid() {
		return runtime.Network{}
	}
	return runtime.Network{Subnet: c.overlay.own, Bridge: network.Bridge, MTU: network.MTU}
}

// awaitsSubnet reports whether a pod that is made now would miss the subnet that this node is about to claim.
func (c *Core) awaitsSubnet() bool {
	return c.cfg.PodRange.IsValid() && c.members.byPeer[c.cfg.Peer] == nil
}

// renumber ends a pod whose subnet this node has lost, without waiting for its turn: its address may be another pod's.
func (c *Core) renumber(r *run) bool {
	x, has := &c.overlay, c.runner.seen[r.id].Subnet
	if !has.IsValid() || has == x.own || !x.own.IsValid() && !x.full {
		return false
	}
	c.recreate(r, "the pod was created in the subnet %s, which %s no longer has; recreating it", has, c.cfg.Node)
	return true
}

// tellOverlay has the data path hear of the pod network if that has changed.
func (c *Core) tellOverlay() {
	x := &c.overlay
	if !c.cfg.PodRange.IsValid() || x.owners == nil || !c.todo.take(toRoute) {
		return
	}
	var others []subnets.Node
	for _, m := range x.owners {
		if m.Name != c.cfg.Node && c.subnetOf(m.Name) == m.Subnet {
			others = append(others, subnets.Node{Member: m, Status: c.statusOf(m.Name), Live: c.live(m.Name)})
		}
	}
	slices.SortFunc(others, func(a, b subnets.Node) int { return strings.Compare(a.Name, b.Name) })
	self := subnets.Node{Member: &c.members.byPeer[c.cfg.Peer].Member, Status: c.status.own}
	now := &network.Overlay{Node: c.cfg.Node, Subnet: x.own, Port: c.cfg.Tunnel.Port, Peers: subnets.Peers(self, others)}
	if x.told != nil && now.Subnet == x.told.Subnet && slices.Equal(now.Peers, x.told.Peers) {
		return
	}
	if c.out.Services == nil {
		c.out.Services = &network.Update{}
	}
	x.told, c.out.Services.Overlay = now, now
}
