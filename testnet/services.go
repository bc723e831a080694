package testnet

import (
	"fmt"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	contract "holon/node/network"
)

// servicesFeature: Services come, change and go while clients on every node connect to them. Nodes claim subnets.
var servicesFeature = feature{
	name: "services",
	tune: func(h *history) {
		h.Services = true
		h.slowTo(500 * time.Millisecond) // so that faults outlast the detection time
	},
	rises: []string{"Connections", "Unattended", "Found", "Collisions", "SubnetsMoved"},
	join: func(w *World) role {
		return role{operate: w.services.operate, often: 6, judge: w.services.judge}
	},
}

// services are those clients, and the data paths through which they connect.
type services struct{ part }

func (sv *services) judge() {
	sv.w.clusterIPs.judge()
	sv.w.subnets.judge()
}

const connectEvery = 200 * time.Millisecond

// foundWithin is the detection time: a node may take as long to find a pod as to notice that a member is gone.
func (sv *services) foundWithin() time.Duration { return sv.w.reach.believedFor() }

// lostWithin is longer, because a node that was paused or hears nobody doubts itself first and suspects others slowly.
func (sv *services) lostWithin() time.Duration { return 3 * sv.foundWithin() }

// serviceKeys are the Services that clients make.
var serviceKeys = []state.Key{serviceKey("s0"), serviceKey("s1"), serviceKey("s2"), serviceKey("s3"), serviceKey("s4")}

func serviceKey(name string) state.Key { return state.MakeKey(state.Services, "default", name) }

// route is the way from a node, through a Service, to a pod that it selects.
type route struct {
	from    *Node
	service state.Key
	to      backend
	ready   bool // by the word of the pod's own node
}

// operate creates, edits or deletes a Service. Most ask for one of two addresses, so the sides of a split collide.
func (sv *services) operate(n *Node) {
	rng := sv.rng
	key := serviceKeys[rng.IntN(len(serviceKeys))]
	selector := map[string]any{"app": fmt.Sprintf("d%d", rng.IntN(4))}
	if sv.w.cfg.Disks && rng.IntN(3) == 0 {
		selector["app"] = databaseApp
	}
	switch k := rng.IntN(4); {
	case n.seen[key].Live() == nil:
		spec := map[string]any{"selector": selector, "ports": []any{map[string]any{"port": int64(80), "protocol": "TCP"}}}
		if k > 0 {
			spec["clusterIP"] = fmt.Sprintf("10.96.9.%d", 1+rng.IntN(2))
		}
		n.put(key, map[string]any{"spec": spec})
	case k == 0:
		n.put(key, map[string]any{"spec": map[string]any{"selector": selector}})
	case k == 1:
		n.remove(key)
	default:
		n.put(key, map[string]any{"spec": map[string]any{"type": []string{"ClusterIP", "NodePort"}[rng.IntN(2)]}})
	}
}

func (sv *services) in(records map[state.Key]*crdt.Record) map[state.Key]*state.Service {
	all := map[state.Key]*state.Service{}
	for _, key := range serviceKeys {
		if s, err := state.DecodeService(key, records[key]); err != nil {
			sv.w.violate("anytime: %v", err)
		} else if s != nil {
			all[key] = s
		}
	}
	return all
}

// selects does not ask the product: the selectors of this world have one label.
func selects(s *state.Service, b backend) bool {
	return s != nil && s.Spec.Selector["app"] == b.app
}

// connectAll has every node connect to every Service, again and again. It is given since when each route has been open.
func (sv *services) connectAll(before map[route]time.Duration) {
	w := sv.w
	w.reach.note()
	backends, open := sv.backends(), map[route]time.Duration{}
	for _, n := range w.nodes {
		for _, key := range serviceKeys {
			reached := sv.connect(n, key, backends)
			for _, r := range sv.routes(n, key, backends) {
				since, was := before[r]
				if !was {
					since = w.now
				}
				if open[r] = since; w.now-since > sv.foundWithin() {
					sv.auditRoute(r, slices.Contains(reached, r.to))
				}
			}
		}
		sv.auditLostEndpoints(n)
	}
	w.after(connectEvery, func() { sv.connectAll(open) })
}

// connect tries every target of a Service, since any may get its turn, and judges where each connection ends.
func (sv *services) connect(n *Node, key state.Key, among []backend) (reached []backend) {
	w := sv.w
	s := n.path.carried(key)
	if s == nil {
		return nil
	}
	for _, to := range s.Choose(0, contract.Asker{}) {
		b, accepted := sv.dial(n, to, among)
		if !accepted {
			continue
		}
		if reached = append(reached, b); b.app == databaseApp {
			w.Counts.ReplicatedConnections++
		}
		if w.Counts.Connections++; !n.up {
			w.Counts.Unattended++
		}
		if !selects(n.path.stored[key], b) {
			w.violate("anytime: a connection from %s to %s goes to %s, which is not behind the Service", n.name, key, b)
		}
	}
	return reached
}

// routes lists the ways to the pods in reach that a Service selects. An edit or a delete counts as soon as either end
// has heard of it: how fast records spread is not judged here.
func (sv *services) routes(n *Node, key state.Key, among []backend) (open []route) {
	for _, b := range among {
		if !selects(n.path.stored[key], b) || !selects(b.node.path.stored[key], b) || !sv.linked(n, b.node) {
			continue
		}
		if own := b.node.shown[b.pod]; own != nil && !terminating(own) && !terminating(n.shown[b.pod]) {
			open = append(open, route{n, key, b, podReady(own)})
		}
	}
	return open
}

func terminating(pod map[string]any) bool {
	meta, _ := pod["metadata"].(map[string]any)
	return meta["deletionTimestamp"] != nil
}

func podReady(pod map[string]any) bool {
	status, _ := pod["status"].(map[string]any)
	conditions, _ := status["conditions"].([]any)
	return slices.ContainsFunc(conditions, func(c any) bool {
		condition, _ := c.(map[string]any)
		return condition["type"] == "Ready" && condition["status"] == "True"
	})
}

// auditRoute judges a route that has been open for the detection time: it is taken if and only if its pod is ready.
func (sv *services) auditRoute(r route, taken bool) {
	w := sv.w
	switch {
	case r.ready && !taken:
		w.violate("anytime: %s does not find %s behind %s, ready and in reach for %v", r.from.name, r.to, r.service, sv.foundWithin())
	case !r.ready && taken:
		w.violate("anytime: %s still leads %s to %s, not ready for %v", r.from.name, r.service, r.to, sv.foundWithin())
	case taken:
		w.Counts.Found++
	}
}

// auditLostEndpoints judges that clients are not kept waiting for nodes that have been silent for long.
func (sv *services) auditLostEndpoints(n *Node) {
	w := sv.w
	if !sv.current(n) || n.condition.diskStuck { // only the real shell lets updates pass a disk that has failed
		return
	}
	heard := map[string]time.Duration{} // of any machine with a name
	for _, other := range w.machines() {
		heard[other.name] = max(heard[other.name], w.reach.last[n.serial][other.serial])
	}
	for _, other := range w.nodes {
		lost := other.name
		if w.now-max(heard[lost], n.pausedAt) <= sv.lostWithin() || w.now <= other.awaitedUntil+w.reach.believedFor() {
			continue
		}
		there := func(e contract.Endpoint) bool { return e.Node == lost && e.Ready }
		for _, key := range serviceKeys {
			if s := n.path.carried(key); s != nil && slices.ContainsFunc(s.Endpoints, there) {
				w.violate("anytime: %s still leads %s to %s, out of reach for %v", n.name, key, lost, sv.lostWithin())
			}
		}
	}
}
