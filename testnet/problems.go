package testnet

import (
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/problemstest"
	"holon/runtime"
)

// noticeMax is how long an outage may last before every node knows of it, unless the profile takes longer to miss a node.
// An announced restart is waited for first.
const noticeMax = 15 * time.Second

// outage is an application that does not work, and a node that lists no problem about it.
type outage struct {
	node *Node
	key  state.Key
}

// greenIsTrue wants every application that is down, or cannot write, to be among the problems of each node that knows it. The truth
// is read off the hosts. Time passes only if something seems amiss.
func (vd *verdict) greenIsTrue() {
	w := vd.w
	untold, from := vd.untold(), w.now
	for _, n := range w.machines() {
		from = max(from, n.awaitedUntil)
	}
	for end := from + max(noticeMax, w.reach.believedFor()); len(untold) > 0 && w.now < end; {
		w.Run(time.Second)
		still := vd.untold()
		untold = slices.DeleteFunc(untold, func(o outage) bool { return !slices.Contains(still, o) })
	}
	for _, o := range untold {
		w.violate("anytime: %s is down or cannot write, and %s lists no problem about it: %+v; %+v", o.key, o.node.name, o.node.problems(), o.node.why[o.key].Slots)
	}
}

func (vd *verdict) untold() (untold []outage) {
	for _, n := range vd.w.nodes {
		if !n.up || n.paused || n.evicted != "" || n.condition.diskStuck { // which shows nothing new
			continue
		}
		var problems []view.Problem
		for _, key := range slices.Sorted(maps.Keys(n.seen)) {
			if r := key.Resource(); r != state.Deployments && r != state.StatefulSets {
				continue
			}
			wl, err := n.workload(key)
			if err != nil || wl == nil || wl.Replicas == 0 || wl.Paused || wl.Deleting || vd.works(wl) {
				continue
			}
			if problems == nil {
				problems = n.problems()
			}
			if vd.w.Counts.Outages++; !slices.ContainsFunc(problems, func(p view.Problem) bool { return concerns(&p, wl) }) {
				untold = append(untold, outage{n, key})
			}
		}
	}
	return untold
}

// works reports whether some machine runs a pod of a workload, and none of that pod's volumes holds its writes back.
func (vd *verdict) works(wl *state.Workload) bool {
	for _, n := range vd.w.machines() {
		for _, p := range slottedPods(n) {
			if id, _ := state.ParseSlotID(p.Slot); id.Workload == wl.UID && alive(&p) && !vd.held(n, &p) {
				return true
			}
		}
	}
	return false
}

func (vd *verdict) held(n *Node, p *runtime.Status) bool {
	if vd.w.engines == nil {
		return false
	}
	for _, s := range vd.w.engines.on(n).describe().Volumes {
		if s.Held && slices.Contains(slices.Collect(maps.Values(p.Claims)), s.Volume) {
			return true
		}
	}
	return false
}

// concerns reports whether a problem names a workload, or is a critical one of one of its claims.
func concerns(p *view.Problem, wl *state.Workload) bool {
	key := state.MakeKey(p.Object.Resource, p.Object.Namespace, p.Object.Name)
	return key == wl.Key || p.Severity == view.Critical && key.Resource() == state.Claims && wl.UsesClaim(wl.Template, p.Object.Name)
}

func (n *Node) problems() []view.Problem {
	return problemstest.Lasting(n.name, n.core, n.derived(), n.why)
}

func (n *Node) derived() (derived []core.Derived) {
	for _, key := range slices.Sorted(maps.Keys(n.shown)) {
		derived = append(derived, core.Derived{Key: key, Value: n.shown[key], Pod: n.podRefs[key]})
	}
	return derived
}
