package node

import (
	"context"
	"fmt"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/agreement"
	"holon/node/internal/apps"
	"holon/node/internal/apps/drill"
	"holon/node/internal/apps/members"
	"holon/node/internal/apps/updates"
	"holon/node/internal/audit"
	"holon/node/internal/backup"
	"holon/node/internal/gitops"
	"holon/node/internal/images"
	"holon/node/internal/kube/custom"
	"holon/node/internal/monitor"
	"holon/node/internal/pods"
	"holon/node/internal/security"
	"holon/node/internal/security/sessions"
	"holon/node/internal/shell/datadir"
	"holon/node/internal/shell/events"
	"holon/node/internal/shell/feature"
	"holon/node/internal/shell/health"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/peers"
	"holon/node/internal/shell/projection"
	"holon/node/internal/sites"
	"holon/node/internal/snapshot"
	"holon/node/internal/traffic"
	"holon/node/internal/volume"
	"holon/p2p"
	"holon/runtime/guard"
)

// parts are those of the shell, and of each feature that the loop, the committer or another feature calls.
type parts struct {
	peers      *peers.Peers
	events     *events.Journal
	host       *host.Monitor
	meter      *host.Meter
	health     *health.Watch
	merged     *custom.Merged
	projection *projection.Projection
	receipts   *agreement.Receipts
	renewals   *agreement.Renewals
	templates  templates

	security *security.Parts
	volume   *volume.Parts
	snapshot *snapshot.Parts
	backup   *backup.Parts
	images   *images.Parts
	traffic  *traffic.Parts
	pods     *pods.Parts
	monitor  *monitor.Parts
	audit    *audit.Parts
	sessions *sessions.Book
	apps     *apps.Parts
	sites    *sites.Parts

	features []feature.Feature // of all, for their routes and loops
}

// makeParts lists the features. Their streams are served and their loops started by Run.
func (n *Node) makeParts() (err error) {
	cfg, id, shell := &n.cfg, &n.cfg.Identity, n.makeShell()
	n.security, err = security.Build(shell, security.Needs{
		Identity: *id, Save: cfg.SaveDataKeys, Tokens: n.Tokens, Restart: cfg.Restart, Introduce: cfg.Introduce, SaveClusterKey: cfg.SaveClusterKey,
	})
	if err != nil {
		return err
	}
	n.volume = volume.Build(shell, volume.Needs{
		Local: cfg.Volumes, Engine: cfg.Disks, Seed: datadir.DiskSecret(id), Blocked: cfg.Blocked, Epoch: cfg.Core.Epoch,
		Host: func() core.Host { return n.host.Current() }, Observe: func(ctx context.Context) { n.pods.Worker.Observe(ctx) },
		Troubles:     func(list []state.Trouble) { n.host.SetTroubles("volumes", list) },
		PathTroubles: func(list []state.Trouble) { n.host.SetTroubles("paths", list) },
	})
	keys, volumes := n.security.Keys, n.volume.Store
	n.host = host.NewMonitor(host.MonitorConfig{
		Facts: cfg.Host, DataDir: cfg.DataDir, Runtime: cfg.Runtime, Network: cfg.Network, Spare: cfg.HostSpare, DiskError: n.disk.failure,
		Volumes: volumes, Devices: cfg.Devices, Tell: func(ctx context.Context, ev core.Event) bool { n.volume.Disks.Look(); return n.tell(ctx, ev) },
	})
	n.receipts = agreement.NewReceipts(shell, cfg.Core.Swim.Name == "edge", func(to p2p.PeerID, frame []byte) { n.mesh.Send(to, frame) })
	n.renewals = agreement.NewRenewals(shell, func(list []state.Trouble) { n.host.SetTroubles("locks", list) })
	n.snapshot = snapshot.Build(shell, cfg.Host.HolonVersion)
	n.backup = backup.Build(shell, backup.Needs{Volumes: volumes, Keys: keys, Objects: n.snapshot.Snapshot})
	n.images = images.Build(shell, images.Needs{Arch: cfg.Host.Arch, Host: n.host, Keys: keys})
	n.traffic = traffic.Build(shell, traffic.Needs{
		Network: cfg.Network, Problems: cfg.NetworkProblems, PodNetwork: cfg.Core.PodRange.IsValid(), Secret: datadir.TunnelSecret(id),
		Host: n.host, Keys: keys, MeshAddrs: n.listening,
	})
	n.pods = pods.Build(shell, pods.Needs{
		Leases: guard.Dir(cfg.LeaseDir), Volumes: volumes, Host: n.host, Meter: n.meter, Keys: keys, Images: n.images.Fetcher, Traffic: n.traffic,
		Fill: n.backup.Filler.Fill, SendCopy: n.snapshot.SendCopy,
	})
	n.monitor = monitor.Build(shell, monitor.Needs{
		Peer: id.Peer(), PodRange: cfg.Core.PodRange, Machine: cfg.HostUsage, Host: n.host, Meter: n.meter, Keys: keys, Traffic: n.traffic,
		Volumes: n.volume.Gauges.Volumes, Fleet: func() *state.Fleet { return n.sites.Hub.LastFleet() },
	})
	n.audit = audit.Build(shell)
	n.sessions, err = sessions.Build(shell, sessions.Needs{
		Peer: string(id.Peer()), CACert: id.CACert, CAKey: id.CAKey, Servers: n.monitor.Explainer.Servers, Audit: n.audit.Log.Audit,
	})
	if err != nil {
		return err
	}
	updater := updates.Build(shell, updates.Needs{Arch: cfg.Host.Arch, Images: n.images.Fetcher, Open: keys.Open})
	n.apps = apps.Build(shell, apps.Needs{
		Updates: updater.Updates, Rollback: updater.Rollback, Routes: n.traffic.Ingresses.Survey,
		Dial: cfg.Dial, FindImage: n.images.FindImage, Troubles: func(list []state.Trouble) { n.host.SetTroubles("apps", list) },
	})
	n.sites = sites.Build(shell, sites.Needs{
		Listen: cfg.Listen, Expose: n.traffic.Carrier.ExposeHub, Dial: cfg.Dial, Open: keys.Open, Problems: n.monitor.Explainer.Problems, Troubles: n.host.SetTroubles,
		Verdicts: func(ctx context.Context) []holonv1.App {
			return n.apps.Verdicts(ctx, members.Of(cfg.Cache.Now()), false)
		},
	})
	n.features = []feature.Feature{
		updater.Feature, n.sites.Feature,
		n.sessions.Feature,
		n.security.Feature, n.volume.Feature, n.snapshot.Feature, n.backup.Feature, n.images.Feature, n.traffic.Feature, n.pods.Feature, n.monitor.Feature,
		n.audit.Feature, n.apps.Feature,
		gitops.Build(shell, gitops.Needs{Socket: cfg.Socket, Keys: keys, Conflicts: n.monitor.Explainer.ConflictsOf, Settle: n.Settle, Gather: updater.Gather}),
		drill.Build(shell, drill.Needs{Volumes: volumes, Open: keys.Open, Logs: n.pods.Sessions.Logs}),
	}
	return nil
}

// makeShell makes the parts that need no feature, and returns what every feature may use.
func (n *Node) makeShell() *feature.Node {
	cfg, name := &n.cfg, n.cfg.Identity.Name
	n.peers = peers.New(peers.Config{Node: name, Now: cfg.Clock, View: n.view.Load})
	n.resignation().Serve(n.peers)
	n.events = events.New(events.Config{Node: name, Log: n.log, Now: cfg.Clock, Cache: cfg.Cache, Peers: n.peers})
	n.meter = host.NewMeter(host.MeterConfig{Node: name, Log: n.log, Now: cfg.Clock, Host: cfg.HostUsage, Runtime: cfg.Runtime, Peers: n.peers, Tell: n.tell})
	n.merged = custom.NewMerged(cfg.Cache, func(about state.Key, reason, message string) {
		n.events.Record(core.Fact{Warning: true, About: about, Reason: reason, Message: message})
	})
	n.templates = templates{n.ask, make(chan []holonv1.Unadmitted, 1)}
	n.projection = projection.New(cfg.Cache, n.log, n.follow)
	n.health = n.newHealth()
	return &feature.Node{
		Name: name, Cluster: cfg.Identity.Cluster, DataDir: cfg.DataDir, Log: n.log, Runtime: cfg.Runtime, Cache: cfg.Cache, Peers: n.peers,
		Now: cfg.Clock, ClusterTime: n.ClusterTime, View: n.view.Load, DiskFree: cfg.DiskFree, DiskError: n.disk.failure, Health: n.health,
		Ask: n.ask, Tell: n.tell, Offer: (*meshEvents)(n).offer, Mutate: n.Mutate, Record: n.events.Record, Go: n.group.Go,
	}
}

// listening lists the multiaddrs that the host's firewall has to let other nodes reach, and machines that join.
func (n *Node) listening() (nodes, joins []string) {
	if port := n.volume.Disks.Port(); port != 0 {
		nodes = append(nodes, fmt.Sprint("/ip4/0.0.0.0/tcp/", port))
	}
	return append(nodes, n.mesh.Addrs()...), n.mesh.DoorAddrs()
}

// follow tells the parts that keep their own state about a changed record. The projection calls it.
func (n *Node) follow(kind *state.Kind, c core.Change) {
	n.monitor.Explainer.NoteConflicts(kind, c)
	switch {
	case kind.Resource == state.Tokens:
		n.tokens.follow(n, c)
	case kind.Resource == state.Sessions:
		n.sessions.Follow(c)
	case kind.Resource == state.DataKeys || kind.Resource == state.Members:
		n.security.Keys.Follow(c)
	case kind.Shown() && kind.Reader == state.Planners && c.Record.Live() == nil:
		n.monitor.Explainer.Forget(c.Key)
	}
}
