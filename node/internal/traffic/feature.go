package traffic

import (
	"holon/node/internal/security/keys"
	"holon/node/internal/shell/feature"
	"holon/node/internal/shell/host"
	"holon/node/internal/traffic/ingresses"
	"holon/node/network"
)

// Needs is what the feature needs beyond feature.Node.
type Needs struct {
	Network    network.Network   // nil: this node has no data path
	Problems   []network.Problem // shown beside those that Network reports
	PodNetwork bool              // the cluster has a range for pods
	Secret     network.Keys      // of the tunnels
	Host       *host.Monitor
	Keys       *keys.Keeper                   // opens the Secrets of certificates
	MeshAddrs  func() (nodes, joins []string) // where the node listens for members and for newcomers
}

// Parts carry connections to Services and Ingresses.
type Parts struct {
	feature.Feature
	Carrier   *Carrier
	Ingresses *ingresses.Controller
}

// Build makes the parts.
func Build(n *feature.Node, needs Needs) *Parts {
	p := &Parts{Carrier: New(Config{
		Node: n.Name, DataDir: n.DataDir, Network: needs.Network, Problems: needs.Problems, PodNetwork: needs.PodNetwork, Secret: needs.Secret,
		Runtime: n.Runtime, Log: n.Log, Cache: n.Cache, Peers: n.Peers, Host: needs.Host, MeshAddrs: needs.MeshAddrs, Record: n.Record, Health: n.Health, Tell: n.Tell,
	})}
	p.Ingresses = ingresses.New(ingresses.Config{
		Node: n.Name, Log: n.Log, Now: n.Now, View: n.View, Cache: n.Cache, Host: needs.Host, Traffic: p.Carrier,
		Open: needs.Keys.Open, Mutate: n.Mutate, Record: n.Record, PrivateCA: needs.Keys.PrivateCA,
	})
	p.Loops = []feature.Loop{p.Carrier.Run, p.Ingresses.Run}
	return p
}
