package node

import (
	"context"
	"fmt"
	"time"

	"holon/crdt/state"
	"holon/node/api"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/internal/backup"
	"holon/node/internal/backup/restore"
	"holon/node/internal/backup/vault"
	"holon/node/internal/gitops"
	"holon/node/internal/images"
	"holon/node/internal/kube/custom"
	"holon/node/internal/monitor/explain"
	"holon/node/internal/monitor/metrics"
	"holon/node/internal/monitor/notify"
	"holon/node/internal/monitor/usage"
	"holon/node/internal/pods"
	"holon/node/internal/pods/session"
	"holon/node/internal/security/keys"
	"holon/node/internal/security/rotation"
	"holon/node/internal/shell/datadir"
	"holon/node/internal/shell/events"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/peers"
	"holon/node/internal/shell/projection"
	"holon/node/internal/snapshot"
	"holon/node/internal/traffic"
	"holon/node/internal/traffic/ingresses"
	"holon/node/internal/volume"
	"holon/node/internal/volume/archive"
	"holon/node/internal/volume/convert"
	"holon/node/internal/volume/move"
	"holon/node/internal/volume/replicated"
	"holon/runtime"
	"holon/runtime/guard"
)

// makeParts builds the parts of the shell. Each gets only what it needs, and imports only parts made before it.
// Their streams are served and their goroutines started by Run.
func (n *Node) makeParts() (err error) {
	cfg, name, view := &n.cfg, n.cfg.Identity.Name, n.view.Load
	n.peers = peers.New(peers.Config{Node: name, Now: cfg.Clock, View: view})
	n.events = events.New(events.Config{Node: name, Log: n.log, Now: cfg.Clock, Cache: cfg.Cache, Peers: n.peers})
	n.disks = replicated.New(replicated.Config{
		Engine: cfg.Disks, Seed: datadir.DiskSecret(&cfg.Identity), Blocked: cfg.Blocked, Local: cfg.Volumes, Cache: cfg.Cache,
		Host: func() core.Host { return n.host.Current() }, Log: n.log, Tell: n.tell,
	})
	cfg.Volumes = n.disks.Store()
	n.host = host.NewMonitor(host.MonitorConfig{
		Facts: cfg.Host, DataDir: cfg.DataDir, Runtime: cfg.Runtime, Network: cfg.Network, Spare: cfg.HostSpare, DiskError: n.disk.failure,
		Volumes: cfg.Volumes, Devices: cfg.Devices, Tell: func(ctx context.Context, ev core.Event) bool { n.disks.Look(); return n.tell(ctx, ev) },
	})
	n.meter = host.NewMeter(host.MeterConfig{Node: name, Log: n.log, Now: cfg.Clock, Host: cfg.HostUsage, Runtime: cfg.Runtime, Peers: n.peers, Tell: n.tell})
	n.usage = usage.New(usage.Config{
		Node: name, Cluster: cfg.Identity.Cluster, DataDir: cfg.DataDir, Log: n.log, Now: cfg.Clock, ClusterTime: n.ClusterTime, Machine: cfg.HostUsage,
		Spare: func() core.Spare { return n.host.Current().Spare }, Pods: n.meter.Observed, Runtime: cfg.Runtime, Cache: cfg.Cache, Peers: n.peers,
	})
	n.rebind = volume.NewBinder(volume.BinderConfig{Ask: n.ask, Observe: func(ctx context.Context) { n.worker.Observe(ctx) }})
	n.volumes = volume.New(volume.Config{Node: name, Log: n.log, Store: cfg.Volumes, Peers: n.peers, Cache: cfg.Cache, View: view, Ask: n.ask})
	n.archives = archive.New(archive.Config{
		Node: name, Log: n.log, Cache: cfg.Cache, Access: access.New(cfg.Cache, n.ClusterTime), Store: cfg.Volumes, Peers: n.peers,
		Binder: n.rebind, Ask: n.ask, Record: n.events.Record,
	})
	n.converter = convert.New(convert.Config{
		Node: name, Scratch: cfg.DataDir, Log: n.log, Store: cfg.Volumes, Peers: n.peers, Cache: cfg.Cache, Binder: n.rebind, Ask: n.ask, Record: n.events.Record,
	})
	n.reserve = &volume.Reserve{Node: name, Store: cfg.Volumes, Record: n.events.Record}
	n.keys, err = keys.New(keys.Config{Identity: cfg.Identity, Save: cfg.SaveDataKeys, Log: n.log, Now: cfg.Clock, View: view, Cache: cfg.Cache, Ask: n.ask})
	if err != nil {
		return err
	}
	n.rotator = rotation.New(rotation.Config{
		Identity: cfg.Identity, DataDir: cfg.DataDir, Log: n.log, Now: cfg.Clock, View: view, Access: access.New(cfg.Cache, n.ClusterTime),
		Peers: n.peers, Ask: n.ask, Mutate: n.Mutate, Tokens: n.Tokens, Restart: cfg.Restart,
	})
	n.vault = vault.New(vault.Config{Node: name, Cluster: cfg.Identity.Cluster, DataDir: cfg.DataDir, Cache: cfg.Cache, Peers: n.peers, OpenSecret: n.keys.Open})
	n.backup = snapshot.New(snapshot.Config{
		Node: name, Cluster: cfg.Identity.Cluster, Version: cfg.Host.HolonVersion, DataDir: cfg.DataDir, DiskFree: cfg.DiskFree, Log: n.log, Ask: n.ask, Tell: n.tell,
	})
	n.sessions = session.New(session.Config{
		Node: name, Log: n.log, Cache: cfg.Cache, Access: access.New(cfg.Cache, n.ClusterTime), Runtime: cfg.Runtime, Peers: n.peers, SendCopy: n.backup.SendCopy,
	})
	held, _ := cfg.Runtime.(runtime.Images)
	n.images = images.New(images.Config{
		Node: name, Arch: cfg.Host.Arch, DataDir: cfg.DataDir, DiskFree: cfg.DiskFree, Images: held, Log: n.log, View: view, Cache: cfg.Cache,
		Peers: n.peers, OpenValue: n.keys.OpenValue, Record: n.events.Record, Offer: (*meshEvents)(n).offer, Go: n.group.Go,
		Troubles: func(list []state.Trouble) { n.host.SetTroubles("images", list) },
	})
	n.traffic = traffic.New(traffic.Config{
		Node: name, DataDir: cfg.DataDir, Network: cfg.Network, Problems: cfg.NetworkProblems, PodNetwork: cfg.Core.PodRange.IsValid(),
		Secret: datadir.TunnelSecret(&cfg.Identity), Runtime: cfg.Runtime, Log: n.log, Cache: cfg.Cache, Peers: n.peers, Host: n.host,
		MeshAddrs: n.listening, Record: n.events.Record, Tell: n.tell,
	})
	n.ingresses = ingresses.New(ingresses.Config{
		Node: name, Log: n.log, Now: cfg.Clock, View: view, Cache: cfg.Cache, Host: n.host, Traffic: n.traffic,
		Open: n.keys.Open, Mutate: n.Mutate, Record: n.events.Record,
	})
	restoring := restore.Config{
		Node: name, Cluster: cfg.Identity.Cluster, Log: n.log, Store: cfg.Volumes, Cache: cfg.Cache, Vaults: n.vault, OpenSecret: n.keys.Open,
		Ask: n.ask, Offer: (*meshEvents)(n).offer,
	}
	n.restorer, n.filler = restore.New(restoring), restore.NewFiller(restoring)
	n.worker = pods.New(pods.Config{
		Shares: sharesIn(cfg.DataDir), Leases: guard.Dir(cfg.LeaseDir),
		Runtime: cfg.Runtime, Volumes: cfg.Volumes, Log: n.log, Host: n.host, Meter: n.meter, Keys: n.keys, Images: n.images,
		Traffic: n.traffic, Ingresses: n.ingresses, Fill: n.filler.Fill, Tell: n.tell, Record: n.events.Record, Go: n.group.Go,
	})
	n.mover = move.New(move.Config{
		Node: name, Epoch: cfg.Core.Epoch, Scratch: cfg.DataDir, Log: n.log, Store: cfg.Volumes, Peers: n.peers, Cache: cfg.Cache,
		View: view, Ask: n.ask, Tell: n.tell, Observe: n.worker.Observe, Go: n.group.Go,
	})
	n.saver = backup.NewSaver(backup.SaverConfig{
		Node: name, Cluster: cfg.Identity.Cluster, DataDir: cfg.DataDir, DiskFree: cfg.DiskFree, Runtime: cfg.Runtime, Volumes: cfg.Volumes,
		Open: n.vault.OpenSpec, Objects: n.backup.Snapshot, DataKeys: n.keys.Held, Tell: n.tell,
	})
	n.checker = backup.NewChecker(backup.CheckerConfig{
		Node: name, Cluster: cfg.Identity.Cluster, Cache: cfg.Cache, Vaults: n.vault, Peers: n.peers, Progress: n.saver.Progress,
	})
	n.explain = explain.New(explain.Config{
		Node: name, Cluster: cfg.Identity.Cluster, Peer: cfg.Identity.Peer(), PodRange: cfg.Core.PodRange, Now: cfg.Clock, View: view,
		Cache: cfg.Cache, DiskError: n.disk.failure, Peers: n.peers, Host: n.host, Traffic: n.traffic, Ingresses: n.ingresses,
	})
	n.metrics = metrics.New(metrics.Config{
		Node: name, Log: n.log, View: view, Host: n.host.Current, Pods: n.meter.Observed, Problems: n.explain.Problems, DiskError: n.disk.failure,
		Cache: cfg.Cache, Peers: n.peers, Usage: n.usage,
	})
	n.notify = notify.New(notify.Config{
		Node: name, Cluster: cfg.Identity.Cluster, Log: n.log, Now: cfg.Clock, View: view, Cache: cfg.Cache, Peers: n.peers, DiskError: n.disk.failure,
		OpenSecret: n.keys.Open, Mutate: n.Mutate, Problems: n.explain.Problems, AwaitProblems: n.explain.AwaitProblems,
	})
	n.gitops = gitops.New(gitops.Config{
		Node: name, DataDir: cfg.DataDir, Socket: cfg.Socket, Log: n.log, Now: cfg.Clock, View: view, Cache: cfg.Cache,
		Open: n.keys.Open, Mutate: n.Mutate, Conflicts: n.explain.ConflictsOf, Settle: n.Settle, Record: n.events.Record,
	})
	n.merged = custom.NewMerged(cfg.Cache, func(about state.Key, reason, message string) {
		n.events.Record(core.Fact{Warning: true, About: about, Reason: reason, Message: message})
	})
	n.projection = projection.New(cfg.Cache, n.log, n.follow)
	return nil
}

// listening lists the multiaddrs that the host's firewall has to let other nodes reach, and machines that join.
func (n *Node) listening() (nodes, joins []string) {
	if port := n.disks.Port(); port != 0 {
		nodes = append(nodes, fmt.Sprint("/ip4/0.0.0.0/tcp/", port))
	}
	return append(nodes, n.mesh.Addrs()...), n.mesh.DoorAddrs()
}

// follow tells the parts that keep their own state about a changed record. The projection calls it.
func (n *Node) follow(kind *state.Kind, c core.Change) {
	n.explain.NoteConflicts(kind, c)
	switch {
	case kind.Resource == state.Tokens:
		n.tokens.follow(n, c)
	case kind.Resource == state.DataKeys || kind.Resource == state.Members:
		n.keys.Follow(c)
	case kind.Shown() && kind.Reader == state.Planners && c.Record.Live() == nil:
		n.explain.Forget(c.Key)
	}
}

// Backend is all that an API server needs of a node: pass it as both api.Config.Backend and api.Config.Viewer.
type Backend interface {
	api.Backend
	api.Viewer
}

// Backend hands each request of the API to the part that serves it.
func (n *Node) Backend() Backend {
	return backend{n, agreer{n.cfg.Cache, n.ask}, n.notify, n.events, n.meter, n.usage, n.metrics, n.volumes, n.archives, n.converter, n.keys, n.rotator, n.checker, n.backup, n.sessions, n.restorer, n.images, n.mover, n.explain}
}

type backend struct {
	requests
	agreer
	*notify.Notifier
	*events.Journal
	*host.Meter
	*usage.Recorder
	*metrics.Exporter
	*volume.Service
	*archive.Porter
	*convert.Converter
	*keys.Keeper
	*rotation.Rotator
	*backup.Checker
	*snapshot.Archive
	*session.Broker
	*restore.Restorer
	*images.Fetcher
	*move.Mover
	*explain.Explainer
}

var _ api.ImageFinder = backend{} // the server asks for it at run time

var _ api.ImageRemover = backend{}
var _ api.BackupInspector = backend{}
var _ api.VolumeArchiver = backend{}
var _ api.VolumePromoter = backend{}
var _ api.VolumeConverter = backend{}
var _ api.ReplicaHost = backend{}

var _ api.ReceiverTester = backend{}

var _ api.Restorer = backend{}
var _ api.KeyRotator = backend{}

var _ api.UsageRecorder = backend{}
var _ api.Exporter = backend{}

// requests are those that the Node serves itself: writes, admission and leaving.
type requests interface {
	api.Writer
	Settle(ctx context.Context, k cache.Key, field string, loser int) error
	Compact(ctx context.Context, k cache.Key, recreate bool) (string, error)
	Rebalance(ctx context.Context, most int, dryRun bool) (api.Rebalanced, error)
	WhatIf(ctx context.Context, lose []string) (api.WhatIf, error)
	RecoverQuorum(ctx context.Context, dryRun bool) (api.QuorumRecovered, error)
	CreateToken(ctx context.Context, uses int, ttl time.Duration) (string, api.TokenInfo, error)
	Tokens(ctx context.Context) ([]api.TokenInfo, error)
	RevokeToken(ctx context.Context, id string) error
	EvictMember(ctx context.Context, member string, e api.MemberEviction) error
	Drain(ctx context.Context, progress func(string)) error
	Leave(ctx context.Context, progress func(string)) error
	ConfirmSync(ctx context.Context, progress func(string)) error
	ClusterTime() (time.Time, bool)
}
