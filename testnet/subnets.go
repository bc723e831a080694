package testnet

import (
	"crypto/ed25519"
	"net/netip"
	"slices"

	"holon/crdt/state"
	"holon/node/core"
	contract "holon/node/network"
)

// subnets are those of pods, from a range so small that claims collide.
type subnets struct{ part }

// podRange has four or eight subnets. Of five nodes, one has to do without.
func (sn *subnets) podRange() netip.Prefix {
	if sn.w.cfg.Nodes <= 5 {
		return netip.MustParsePrefix("10.244.0.0/22")
	}
	return netip.MustParsePrefix("10.244.0.0/21")
}

// join has a node claim a subnet. Nothing is encrypted here, so any keys will do.
func (sn *subnets) join(n *Node, cfg *core.Config) {
	public := n.key.Public().(ed25519.PublicKey)
	cfg.PodRange, cfg.Tunnel = sn.podRange(), &state.Tunnel{Port: 51820, WireGuard: public, TLS: public}
	cfg.Tunnel.Sign(n.key)
}

// renumbers reports whether a pod is recreated because it is not in the subnet that its node claims, and notes it if so.
func (sn *subnets) renumbers(n *Node, f core.Fact, orders []core.Order) (does bool) {
	key := state.MakeKey(state.Members, "", string(n.peer))
	self, _, _ := state.DecodeMember(key, n.newest[key])
	for _, o := range orders {
		spec := n.specs[o.Run]
		if had := spec.Network.Subnet; o.Kind == core.Stop && podKey(&spec) == f.About && had.IsValid() && had != self.Subnet {
			n.place.anew[o.Run], does = sn.w.now, true
		}
	}
	return does
}

// judge judges, once all is calm, that no two members have one subnet, that none lacks one while some are free,
// that all know the way to each, and that no pod is left in a subnet that its node has lost.
func (sn *subnets) judge() {
	w := sn.w
	owners := map[netip.Prefix]*Node{}
	for _, n := range w.nodes {
		subnet := n.path.overlay.Subnet
		for _, p := range n.host.Statuses(w.now) {
			if alive(&p) && p.Subnet.IsValid() && p.Subnet != subnet {
				w.violate("eventually: %s runs in %s, and %s has %s", p.Name, p.Subnet, n.name, subnet)
			}
		}
		if !subnet.IsValid() {
			continue
		}
		if other := owners[subnet]; other != nil {
			w.violate("eventually: %s and %s have the same subnet %s", other.name, n.name, subnet)
		}
		owners[subnet] = n
		for _, from := range w.nodes {
			if sn.hostOf(from, subnet.Addr()) != n {
				w.violate("eventually: %s does not route %s to %s", from.name, subnet, n.name)
			}
		}
	}
	if want := min(len(w.nodes), int(contract.Subnets(sn.podRange()))); len(owners) != want {
		w.violate("eventually: %d subnets of %s are in use, want %d", len(owners), sn.podRange(), want)
	}
}

// hostOf is where this node sends packets for a pod's address: to the peer with that subnet, or else to its own pods.
func (sn *subnets) hostOf(n *Node, address netip.Addr) *Node {
	peers := n.path.overlay.Peers
	if at := slices.IndexFunc(peers, func(p contract.Peer) bool { return p.Subnet.Contains(address) }); at >= 0 {
		return sn.w.bearer(peers[at].Node)
	}
	return n
}

func (w *World) bearer(name string) *Node {
	return w.nodes[slices.IndexFunc(w.nodes, func(n *Node) bool { return n.name == name })]
}
