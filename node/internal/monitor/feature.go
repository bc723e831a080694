package monitor

import (
	"net/netip"
	"slices"

	"holon/crdt/state"
	"holon/node/core"
	"holon/node/internal/kube/route/released"
	"holon/node/internal/monitor/explain"
	"holon/node/internal/monitor/metrics"
	"holon/node/internal/monitor/notify"
	"holon/node/internal/monitor/usage"
	"holon/node/internal/security/keys"
	"holon/node/internal/shell/feature"
	"holon/node/internal/shell/host"
	"holon/node/internal/traffic"
	"holon/node/internal/volume/gauge"
	"holon/p2p"
)

// Files names what the feature keeps in the data directory.
var Files = []string{usage.File}

// Needs is what the feature needs beyond feature.Node.
type Needs struct {
	Peer     p2p.PeerID
	PodRange netip.Prefix
	Machine  func() (host.HostUsage, error)
	Host     *host.Monitor
	Meter    *host.Meter
	Keys     *keys.Keeper // opens the Secrets of Receivers
	Traffic  *traffic.Parts
	Volumes  func() []gauge.Volume
	Fleet    func() *state.Fleet // nil from a cluster that is no hub
}

// Parts explain the cluster, measure it, and tell people of its problems.
type Parts struct {
	feature.Feature
	Explainer *explain.Explainer
	Usage     *usage.Recorder
	Metrics   *metrics.Exporter
	Notifier  *notify.Notifier
}

// Build makes the parts.
func Build(n *feature.Node, needs Needs) *Parts {
	p := &Parts{Explainer: explain.New(explain.Config{
		Node: n.Name, Cluster: n.Cluster, Peer: needs.Peer, PodRange: needs.PodRange, Now: n.Now, View: n.View, Cache: n.Cache,
		DiskError: n.DiskError, Peers: n.Peers, Host: needs.Host, Traffic: needs.Traffic.Carrier, Ingresses: needs.Traffic.Ingresses,
		Fleet: needs.Fleet,
	})}
	p.Usage = usage.New(usage.Config{
		Node: n.Name, Cluster: n.Cluster, DataDir: n.DataDir, Log: n.Log, Now: n.Now, ClusterTime: n.ClusterTime, Machine: needs.Machine,
		Spare: func() core.Spare { return needs.Host.Current().Spare }, Pods: needs.Meter.Observed, Runtime: n.Runtime, Cache: n.Cache, Peers: n.Peers,
	})
	p.Metrics = metrics.New(metrics.Config{
		Node: n.Name, Log: n.Log, View: n.View, Host: needs.Host.Current, Pods: needs.Meter.Observed, Problems: p.Explainer.Problems,
		DiskError: n.DiskError, Cache: n.Cache, Peers: n.Peers, Usage: p.Usage, Volumes: needs.Volumes, Fleet: needs.Fleet,
	})
	p.Notifier = notify.New(notify.Config{
		Node: n.Name, Cluster: n.Cluster, Log: n.Log, Now: n.Now, View: n.View, Cache: n.Cache, Peers: n.Peers, DiskError: n.DiskError,
		OpenSecret: needs.Keys.Open, Mutate: n.Mutate, Problems: p.Explainer.Problems, AwaitProblems: p.Explainer.AwaitProblems,
		Unsettled: p.Explainer.Unsettled, Console: func() string { return new(p.Explainer.Servers()).BrowserServer(n.Name) },
	})
	p.Routes = slices.Concat(released.Usage(p.Usage), released.Receivers(p.Notifier))
	p.Loops = []feature.Loop{p.Notifier.Run, p.Usage.Run, p.Explainer.WatchProblems}
	return p
}
