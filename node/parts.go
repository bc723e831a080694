package node

import (
	"holon/node/api/access"
	"holon/node/internal/backup"
	"holon/node/internal/events"
	"holon/node/internal/host"
	"holon/node/internal/keys"
	"holon/node/internal/peers"
	"holon/node/internal/session"
	"holon/node/internal/volumes"
)

// makeParts builds the parts of the shell. Each gets only what it needs, and uses only parts made before it.
// Their streams are served and their goroutines started by Run.
func (n *Node) makeParts() (err error) {
	cfg, name, view := &n.cfg, n.cfg.Identity.Name, n.view.Load
	n.peers = peers.New(peers.Config{Node: name, Now: cfg.Clock, View: view})
	peers.Answer(n.peers, reachProtocol, n.ownReach)
	n.events = events.New(events.Config{Node: name, Log: n.log, Now: cfg.Clock, Cache: cfg.Cache, Peers: n.peers})
	n.host = host.NewMonitor(host.MonitorConfig{
		Facts: cfg.Host, DataDir: cfg.DataDir, Runtime: cfg.Runtime, Network: cfg.Network, Spare: cfg.HostSpare, DiskError: n.disk.failure, Tell: n.tell,
	})
	n.meter = host.NewMeter(host.MeterConfig{Node: name, Log: n.log, Now: cfg.Clock, Host: cfg.HostUsage, Runtime: cfg.Runtime, Peers: n.peers, Tell: n.tell})
	n.volumes = volumes.New(volumes.Config{Node: name, Log: n.log, Store: cfg.Volumes, Peers: n.peers, Ask: n.ask})
	n.keys, err = keys.New(keys.Config{Identity: cfg.Identity, Save: cfg.SaveDataKeys, Log: n.log, Now: cfg.Clock, View: view, Cache: cfg.Cache, Ask: n.ask})
	if err != nil {
		return err
	}
	n.backup = backup.New(backup.Config{
		Node: name, Cluster: cfg.Identity.Cluster, Version: cfg.Host.HolonVersion, DataDir: cfg.DataDir, DiskFree: cfg.DiskFree, Log: n.log, Ask: n.ask, Tell: n.tell,
	})
	n.sessions = session.New(session.Config{
		Node: name, Log: n.log, Cache: cfg.Cache, Access: access.New(cfg.Cache, n.ClusterTime), Runtime: cfg.Runtime, Peers: n.peers, SendCopy: n.backup.SendCopy,
	})
	return nil
}
