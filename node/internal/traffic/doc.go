// Package traffic feeds a node's data path: the Services and the pod network that the core decides on, the
// NetworkPolicies, and the ports to keep open. It also carries connections between the data path and other nodes.
//
// The core gives out the addresses and finds the endpoints (node/core/internal/traffic). The data path itself is
// node/network, and runs in the network process, which outlives the daemon. That process also keeps the tunnels and their
// routes, the floating addresses and the rules beside the host's firewall.
//
// # Invariants
//
// The simulator checks these. "Eventually" means once faults have stopped.
//
//   - Connections go only to a Service's pods, and find a ready, reachable one within 6 s.
//   - A Service's address changes only after a collision, and with an Event. Addresses and pod subnets are eventually
//     unique.
//   - No data path has two LoadBalancer Services at one port of an address, or one at an address outside the pools.
//     Eventually, all nodes agree, and no Service waits while an address has room.
//   - Eventually, each floating address has exactly one holder on each link, or none where another device has it, and stays
//     there.
package traffic
