package subnets

import (
	"net/netip"
	"slices"

	"holon/crdt/state"
	"holon/node/network"
)

// Node is the owner of a subnet, as one view has it.
type Node struct {
	*state.Member
	Status *state.NodeStatus // nil: not heard yet
	Live   bool
}

// Peers is what the data path of one node has to know of the others, which are sorted by name.
func Peers(self Node, others []Node) (peers []network.Peer) {
	for _, n := range others {
		p := network.Peer{
			Node: n.Name, Subnet: n.Subnet, Port: n.Tunnel.Port, Live: n.Live,
			Keys: network.Keys{WireGuard: [32]byte(n.Tunnel.WireGuard), TLS: [32]byte(n.Tunnel.TLS)},
		}
		if n.Status != nil && n.Live {
			p.Address, _ = netip.ParseAddr(n.Status.HostIP)
			p.Via = relay(self, n, others)
		}
		peers = append(peers, p)
	}
	return peers
}

// relay is who forwards between two nodes without a tunnel of their own. WireGuard takes the packets of a subnet from one
// peer only, so both ends have to choose the same: they go by what all have said, and by nothing that only they know.
// A relay is a WireGuard peer of both ends and can read the packets. Members are fully trusted, and end-to-end encryption
// would need a transport beneath WireGuard, which the kernel's does not support.
func relay(a, b Node, among []Node) string {
	if linked(a, b) {
		return ""
	}
	for _, n := range among {
		if n.Name != b.Name && n.Live && n.Status != nil && linked(a, n) && linked(b, n) {
			return n.Name
		}
	}
	return ""
}

func linked(a, b Node) bool {
	return !slices.Contains(a.Status.Unheard, b.Name) && !slices.Contains(b.Status.Unheard, a.Name)
}
