package testnet

import (
	"slices"

	"holon/crdt/state"
	"holon/node/core"
	contract "holon/node/network"
)

// dataPath is the network process of a node. It knows only what Ready.Services has told it, outlives the daemon, and ends
// with the power.
type dataPath struct {
	table   contract.Services
	overlay contract.Overlay
	boot    int // of the daemon that last told it everything
	// stored are the Services in the records of the node when the table was last up to date. Connections are judged by them.
	stored map[state.Key]*state.Service
}

// current reports whether a running daemon keeps the table of this node up to date.
func (sv *services) current(n *Node) bool { return n.up && !n.paused && n.path.boot == n.boot }

// carry hands the data path its part of a Ready.
func (sv *services) carry(n *Node, ready *core.Ready) {
	w := sv.w
	u, path := ready.Services, &n.path
	whole := u != nil && u.Whole
	if whole {
		path.boot = n.boot
	}
	if whole || u != nil && w.cfg.Bug != DeafPath {
		path.table.Learn(u)
	}
	if u != nil && u.Overlay != nil {
		path.overlay = *u.Overlay
	}
	edited := slices.ContainsFunc(ready.Changed, func(c core.Change) bool { return c.Key.Resource() == state.Services })
	if whole || edited && sv.current(n) {
		path.stored = sv.in(n.seen)
	}
	if u != nil && sv.current(n) {
		w.clusterIPs.audit(n)
		w.balancers.audit(n)
	}
}

// carried is a Service as the table has it; nil: it is not there.
func (p *dataPath) carried(key state.Key) *contract.Service {
	_, namespace, name := key.Split()
	return p.table[[2]string{namespace, name}]
}

// backend is a pod whose program runs, and so accepts connections.
type backend struct {
	node *Node
	pod  state.Key
	app  string // its label
	ip   string
}

func (b backend) String() string { return string(b.pod) + " on " + b.node.name }

// backends lists those of all hosts, with or without a daemon.
func (sv *services) backends() (all []backend) {
	for _, n := range sv.w.nodes {
		for _, p := range n.host.Statuses(sv.w.now) {
			if serves(&p) {
				spec := n.specs[p.ID]
				all = append(all, backend{n, podKey(&spec), spec.Labels["app"], p.IP})
			}
		}
	}
	return all
}

// dial finds the pod that accepts a connection from this node to a target. As in the proxy, a far pod is asked for by
// name, and its own node looks the address up.
func (sv *services) dial(n *Node, to contract.Target, among []backend) (backend, bool) {
	host, ip := n, to.Addr().String()
	if to.Far != "" {
		host = sv.w.bearer(to.Far)
		if !sv.linked(n, host) {
			return backend{}, false
		}
		ip = sv.ownEndpoint(host, to)
	}
	at := slices.IndexFunc(among, func(b backend) bool { return b.node == host && b.ip == ip })
	if at < 0 {
		return backend{}, false
	}
	return among[at], true
}

// ownEndpoint is the address of a pod of this node that another one asks for; empty: no Service leads there.
func (sv *services) ownEndpoint(n *Node, to contract.Target) string {
	for _, key := range serviceKeys {
		s := n.path.carried(key)
		if s == nil {
			continue
		}
		for _, e := range s.Endpoints {
			if e.Node == n.name && e.Pod == to.Pod && slices.Contains(e.Ports, int32(to.Port())) {
				return e.Address.String()
			}
		}
	}
	return ""
}

// linked reports whether two nodes can carry connections for each other.
func (sv *services) linked(n *Node, o *Node) bool {
	if n.condition.diskStuck || o.condition.diskStuck { // what it shows stands still, and that is what routes are judged by
		return false
	}
	net := &sv.w.net
	return sv.current(n) && sv.current(o) && (n == o || net.open(n, o) && net.open(o, n) && n.admits(o.peer) && o.admits(n.peer))
}
