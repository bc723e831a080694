package network

import "net/netip"

// The devices of the pod network on a host.
const (
	Bridge = "holon0"   // Podman's, for the pods of this node
	Tunnel = "holon-wg" // to those of all others
)

// MTU is that of pods and of the tunnel. It is the same everywhere and small enough for PPPoE, mobile networks and clouds:
// hosts move, and Podman cannot change a network that has pods.
const MTU = 1280

// SubnetBits is the size of the part of Place.Pods that one node has.
const SubnetBits = 24

// Overlay is the pod network as one node sees it: pods have addresses that are unique in the cluster, and reach each other by them.
type Overlay struct {
	Node   string
	Subnet netip.Prefix `json:",omitzero"` // zero: the node has none, and takes no part
	Port   uint16
	Secret Keys   // the shell's to say
	Peers  []Peer `json:",omitempty"`
	// Exposure is added by the shell, too.
	Exposure Exposure `json:",omitzero"`
}

// Keys are the public or the secret halves of those by which network processes know each other.
type Keys struct {
	WireGuard [32]byte // X25519
	TLS       [32]byte // Ed25519; of the secret half, the seed
}

// Peer is another node of the pod network.
type Peer struct {
	Node    string
	Subnet  netip.Prefix
	Keys    Keys
	Address netip.Addr `json:",omitzero"` // of its host; zero: where it was last
	Port    uint16
	// Live is whether its daemon is in reach. Pods outlive their daemon, so the others stay peers, too.
	Live bool
	Via  string `json:",omitempty"` // the peer that forwards packets to it; empty: they go directly
	// Quiet says that both ends send beats only when they have heard nothing for a while.
	Quiet bool `json:",omitempty"`
}

// Endpoint is where its network process listens.
func (p *Peer) Endpoint() netip.AddrPort { return netip.AddrPortFrom(p.Address, p.Port) }

// Gateway is the address that a host has among its pods.
func Gateway(subnet netip.Prefix) netip.Addr { return subnet.Addr().Next() }

// Subnets is how many nodes a range of pods has room for.
func Subnets(within netip.Prefix) uint32 { return 1 << (SubnetBits - within.Bits()) }

// Subnet is the i-th of a range.
func Subnet(within netip.Prefix, i uint32) netip.Prefix {
	return netip.PrefixFrom(at(within, i<<(32-SubnetBits)), SubnetBits)
}
