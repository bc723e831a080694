package volume

import (
	"context"
	"slices"

	"holon/crdt/state"
	"holon/node/core"
	"holon/node/internal/kube/route"
	"holon/node/internal/kube/route/released"
	"holon/node/internal/shell/feature"
	"holon/node/internal/volume/archive"
	"holon/node/internal/volume/convert"
	"holon/node/internal/volume/gauge"
	"holon/node/internal/volume/hostdata"
	"holon/node/internal/volume/move"
	"holon/node/internal/volume/rebind"
	"holon/node/internal/volume/replicated"
	"holon/runtime"
)

// Needs is what the feature needs beyond feature.Node.
type Needs struct {
	Local   runtime.VolumeStore // has the volumes that are not replicated
	Engine  *replicated.Engine  // nil: the node has no replicated ones
	Seed    [32]byte            // of the keys between disk processes
	Blocked []string            // in a test network
	Epoch   uint64              // of this boot
	Host    func() core.Host
	// Troubles takes those about full and flawed volumes, PathTroubles those about the paths of Compose projects.
	Troubles, PathTroubles func([]state.Trouble)
	Observe                func(context.Context) // tells the core which volumes are here now
}

// Parts keep the volumes of a node, and serve `holon volume`.
type Parts struct {
	feature.Feature
	Store     runtime.VolumeStore // has both kinds of volume
	Disks     *replicated.Disks
	Gauges    *gauge.Watcher
	Reserve   *Reserve
	Service   *Service
	Archives  *archive.Porter
	Mover     *move.Mover
	Converter *convert.Converter
}

// Build calls none of the functions in needs, so they may use parts that are made later.
func Build(n *feature.Node, needs Needs) *Parts {
	disks := replicated.New(replicated.Config{
		Engine: needs.Engine, Seed: needs.Seed, Blocked: needs.Blocked, Local: needs.Local, Cache: n.Cache, Host: needs.Host, Log: n.Log, Tell: n.Tell,
		Health: n.Health,
	})
	store, binder := disks.Store(), rebind.New(rebind.Config{Ask: n.Ask, Observe: needs.Observe})
	p := &Parts{Store: store, Disks: disks, Reserve: &Reserve{Node: n.Name, Store: store, Record: n.Record}}
	p.Gauges = gauge.New(gauge.Config{Node: n.Name, Cache: n.Cache, Locate: store.Locate, Exposure: disks.Exposure, Troubles: needs.Troubles})
	p.Service = New(Config{Gauges: p.Gauges.Volumes, Node: n.Name, Log: n.Log, Store: store, Peers: n.Peers, Cache: n.Cache, View: n.View, Ask: n.Ask})
	p.Archives = archive.New(archive.Config{
		Node: n.Name, Log: n.Log, Cache: n.Cache, Access: n.NewAccess(), Store: store, Peers: n.Peers, Binder: binder, Ask: n.Ask, Record: n.Record,
	})
	p.Mover = move.New(move.Config{
		Node: n.Name, Epoch: needs.Epoch, Scratch: n.DataDir, Log: n.Log, Store: store, Peers: n.Peers, Cache: n.Cache,
		View: n.View, Ask: n.Ask, Tell: n.Tell, Observe: needs.Observe, Go: n.Go,
	})
	p.Converter = convert.New(convert.Config{
		Node: n.Name, Scratch: n.DataDir, Log: n.Log, Store: store, Peers: n.Peers, Cache: n.Cache, Binder: binder, Ask: n.Ask, Record: n.Record,
		Images: disks,
	})
	p.Routes = slices.Concat(
		released.Volumes(p.Service), released.Undeletion(p.Service), released.Promotion(p.Service),
		released.Archives(p.Archives), released.Moves(p.Mover), released.Conversions(p.Converter), p.Converter.RepairRoutes(),
	)
	paths := hostdata.New(hostdata.Config{
		Node: n.Name, DataDir: n.DataDir, Log: n.Log, Store: store, Peers: n.Peers, Cache: n.Cache, Binder: binder, Ask: n.Ask,
		Record: n.Record, Troubles: needs.PathTroubles,
	})
	grower := &grower{log: n.Log, cache: n.Cache, store: store, volumes: p.Gauges.Volumes, mutate: n.Mutate, record: n.Record}
	p.Routes = slices.Concat(p.Routes, paths.Routes(), []route.Row{p.Service.movedRoute()})
	p.Loops = []feature.Loop{disks.Run, p.Archives.Run, p.Converter.Run, p.Gauges.Run, paths.Transfer, paths.Show, paths.WatchSources, grower.run}
	return p
}
