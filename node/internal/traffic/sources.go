package traffic

import (
	"slices"

	"holon/crdt/state/defaults"
	adoption "holon/node/internal/kube/defaults"
	"holon/node/network"
	"holon/node/network/agent"
)

// KeepsPodSources reports whether the cluster has adopted the default that shows a server which pod calls its Service.
func (c *Carrier) KeepsPodSources() bool {
	return adoption.Cluster(c.cfg.Cache.Now()).Has(defaults.PodSourceAddresses)
}

// KeepsNeighbours reports whether that also holds between two pods of this node.
func (*Carrier) KeepsNeighbours() bool { return agent.KeepsNeighbours() }

// noteSources lets the daemon keep clients' addresses only where its data path does, because that takes one of its tables.
// A failed update changes nothing: the table outlives a network process that was killed.
func (c *Carrier) noteSources(place network.Place, problems []network.Problem, err error) {
	switch {
	case err != nil:
		c.sources.CompareAndSwap(nil, &network.Place{})
	case slices.ContainsFunc(problems, func(p network.Problem) bool { return p.Sources && p.Name == "" }):
		c.sources.Store(&network.Place{})
	default:
		c.sources.Store(&place)
	}
}

// sourcePlace is for agent.OwnPodsAs.
func (c *Carrier) sourcePlace() *network.Place {
	if !c.HasDataPath() {
		return &network.Place{}
	}
	return c.sources.Load()
}
