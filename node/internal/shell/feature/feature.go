// Package feature is what a node and its features know of each other. Each feature's folder has a function Build, which makes
// its parts from a Node and from its own Needs, and returns them with a Feature. Package node lists those calls.
package feature

import (
	"context"
	"log/slog"
	"time"

	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/kube/route"
	"holon/node/internal/shell/health"
	"holon/node/internal/shell/peers"
	"holon/runtime"
)

// Node is what any feature may use of its node.
type Node struct {
	Name, Cluster string
	DataDir       string
	Log           *slog.Logger
	Runtime       runtime.Runtime
	Cache         *cache.Cache
	Peers         *peers.Peers
	Health        *health.Watch

	Now         func() core.Instant
	ClusterTime func() (time.Time, bool)
	View        func() *core.View
	DiskFree    func(dir string) (uint64, error)
	DiskError   func() string // why the store takes no writes; empty: it does

	Ask    func(context.Context, core.Op) (core.Ack, error)
	Tell   func(context.Context, core.Event) bool // waits for room in the core's inbox
	Offer  func(core.Event)                       // tells the core, unless it is too busy
	Mutate func(context.Context, holonv1.Mutation) (cache.Object, error)
	Record func(core.Fact)
	Go     func(func()) // starts a goroutine that the node waits for
}

// NewAccess is for a part that judges the users who come to it through other nodes.
func (n *Node) NewAccess() *access.Access { return access.New(n.Cache, n.ClusterTime) }

// A Loop runs until its context ends.
type Loop = func(context.Context)

// Feature is what a node serves and runs for a feature. The files that a feature keeps in the data directory are in its
// package's Files instead, since uninstalling must find them without a node.
type Feature struct {
	Routes []route.Row
	Loops  []Loop
}
