// Package ports has the numbers of the ports at which a node listens by default.
package ports

const (
	API    = 6443 // TCP
	Tunnel = 6473 // UDP and TCP: the pod network
	Mesh   = 6474 // UDP and TCP: other nodes
	Door   = 6475 // TCP: machines that join
	Disk   = 6476 // TCP: replicated volumes, on the nodes that have any; another one if it is in use
)

// Own reports whether a port is one of holon's defaults, which workloads have to leave free.
func Own(port uint16) bool { return port == API || port >= Tunnel && port <= Door }
