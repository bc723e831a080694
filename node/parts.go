package node

import (
	"holon/node/internal/events"
	"holon/node/internal/host"
	"holon/node/internal/peers"
	"holon/node/internal/volumes"
)

// makeParts builds the parts of the shell. Each gets only what it needs, and uses only parts made before it.
// Their streams are served and their goroutines started by Run.
func (n *Node) makeParts() (err error) {
	cfg, name, view := &n.cfg, n.cfg.Identity.Name, n.view.Load
	n.peers = peers.New(peers.Config{Node: name, Now: cfg.Clock, View: view})
	n.peers.Handle(sessionProtocol, n.serveSession)
	peers.Answer(n.peers, reachProtocol, n.ownReach)
	n.events = events.New(events.Config{Node: name, Log: n.log, Now: cfg.Clock, Cache: cfg.Cache, Peers: n.peers})
	n.host = host.NewMonitor(host.MonitorConfig{
		Facts: cfg.Host, DataDir: cfg.DataDir, Runtime: cfg.Runtime, Network: cfg.Network, Spare: cfg.HostSpare, DiskError: n.disk.failure, Tell: n.tell,
	})
	n.meter = host.NewMeter(host.MeterConfig{Node: name, Log: n.log, Now: cfg.Clock, Host: cfg.HostUsage, Runtime: cfg.Runtime, Peers: n.peers, Tell: n.tell})
	n.volumes = volumes.New(volumes.Config{Node: name, Log: n.log, Store: cfg.Volumes, Peers: n.peers, Ask: n.ask})
	return nil
}
