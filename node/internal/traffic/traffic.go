package traffic

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/internal/shell/health"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/peers"
	"holon/node/network"
	"holon/runtime"
)

// Config is what a Carrier needs of its node.
type Config struct {
	Node       string
	DataDir    string
	Network    network.Network   // nil: this node has no data path
	Problems   []network.Problem // shown beside those that Network reports
	PodNetwork bool              // the cluster has a range for pods
	Secret     network.Keys      // of the tunnels
	Runtime    runtime.Runtime
	Log        *slog.Logger
	Cache      *cache.Cache
	Peers      *peers.Peers
	Host       *host.Monitor
	Health     *health.Watch
	MeshAddrs  func() (nodes, joins []string) // where the mesh listens for members and for newcomers
	Record     func(core.Fact)
	Tell       func(context.Context, core.Event) bool
}

// Carrier feeds the data path of one node.
type Carrier struct {
	cfg      Config
	policies policies
	exposure exposure
	hubPort  atomic.Uint32
	news     chan struct{} // wakes carryServices
	begun    chan struct{} // closed once the first Services are known
	start    sync.Once
	sources  atomic.Pointer[network.Place] // see noteSources

	mu       sync.Mutex
	next     *network.Update // what the data path has not heard yet
	known    network.Services
	problems []network.Problem
	path     string
}

// floatHolder is a data path that can hold floating addresses.
type floatHolder interface {
	WatchFloats(context.Context, func(state.Floating))
}

// ownProcess is a data path that runs apart from the daemon.
type ownProcess interface {
	WatchPulse(late func(), lost func(cause error))
}

// New returns a Carrier that connects other nodes with this node's pods.
func New(cfg Config) *Carrier {
	c := &Carrier{cfg: cfg, problems: cfg.Problems, news: make(chan struct{}, 1), begun: make(chan struct{})}
	cfg.Peers.Handle(serviceProtocol, c.serveTrunk)
	return c
}

// Run keeps the data path up to date until ctx ends.
func (c *Carrier) Run(ctx context.Context) {
	c.cfg.Host.SetTroubles("traffic", c.ForStatus()) // which may be why there is no data path
	if !c.HasDataPath() {
		return
	}
	var all sync.WaitGroup
	all.Go(func() { c.carryServices(ctx) })
	all.Go(func() { c.reachFar(ctx) })
	all.Go(func() { c.followPolicies(ctx) })
	if process, ok := c.cfg.Network.(ownProcess); ok {
		const name = "network process"
		process.WatchPulse(func() { c.cfg.Health.Stalled(name) }, func(cause error) {
			c.cfg.Health.Replaced(name, cause)
			c.Tell(&network.Update{}) // which starts the next one
		})
	}
	if holder, ok := c.cfg.Network.(floatHolder); ok {
		all.Go(func() {
			holder.WatchFloats(ctx, func(report state.Floating) { c.cfg.Tell(ctx, core.Floated{Report: report}) })
		})
	}
	if c.cfg.PodNetwork {
		all.Go(func() { c.exposure.follow(ctx, c.cfg.Cache, c.cfg.Node, func() { c.Tell(&network.Update{}) }) })
	}
	all.Wait()
}

// HasDataPath reports whether anything carries connections on this node.
func (c *Carrier) HasDataPath() bool { return c.cfg.Network != nil }

// Service is a Service as the core last described it; nil if there is none.
func (c *Carrier) Service(namespace, name string) *network.Service {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.known[[2]string{namespace, name}]
}

// Policy is the NetworkPolicies as compiled for this node; nil while it knows too little after its start.
func (c *Carrier) Policy() *network.Policy {
	if p := c.policy(); p != nil {
		return p.Policy
	}
	return nil
}
