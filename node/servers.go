package node

import (
	"net/netip"

	"holon/node/api/holonv1"
	"holon/node/internal/traffic"
)

// Servers is the part of the cluster's status that says where its API answers.
func (n *Node) Servers() holonv1.ClusterStatus { return n.monitor.Explainer.Servers() }

// FloatingAddresses are those of all AddressPools. This node may come to hold any of them at any moment.
func (n *Node) FloatingAddresses() []netip.Addr { return traffic.PoolAddresses(n.cfg.Cache.Now()) }
