package network

import "net/netip"

// Exposure is what other machines are meant to reach on a host. Whether they may is up to the host's firewall.
type Exposure struct {
	Address netip.Addr `json:",omitzero"` // the node's own
	Ports   []OpenPort `json:",omitempty"`
}

// OpenPort is a port of the host.
type OpenPort struct {
	Use      PortUse
	Protocol string // "TCP" or "UDP"
	Port     uint16
	HostIP   netip.Addr     `json:",omitzero"` // zero: all addresses
	Pod      netip.AddrPort `json:",omitzero"` // where a Published port leads; zero while its pod has no address
}

// PortUse says what a port is for.
type PortUse string

const (
	ForNodes  PortUse = "nodes"     // the mesh and the tunnel
	ForJoins  PortUse = "joins"     // the door, while there is a token
	Listening PortUse = "listening" // node ports, the Ingress, and pods in the host's network
	Published PortUse = "published" // a hostPort, which the kernel forwards to a pod
)
