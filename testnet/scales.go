package testnet

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/runtime"
)

// scalesFeature: some of the Deployments have an autoscaler, and some nodes do not say what their pods use.
var scalesFeature = feature{
	name: "scales",
	tune: func(h *history) {
		h.slowTo(2 * time.Second)
		h.calmFor(2 * time.Minute)
	},
	rises: []string{"Rescales", "ScaledDown", "ScalesJudged"},
	join: func(w *World) role {
		w.scaling.reload()
		return role{operate: w.scaling.operate, often: 12, calm: func() { clear(w.scaling.silent) }, judge: w.scaling.judge}
	},
}

// scaling is what the world knows of the load of workloads.
type scaling struct {
	part
	// load is what clients on a side of the network ask of a workload, by its label app, in
	// thousandths of a core: the pods that they reach share it. nil: nobody asks for anything.
	load   func(side int, app string) int64
	silent map[string]bool // nodes that do not say what their pods use
	since  map[sight]time.Duration
	unseen map[string]bool // "node app": the last answer lacked a slot that has run for long
}

func newScaling(p part) *scaling {
	return &scaling{part: p, silent: map[string]bool{}, since: map[sight]time.Duration{}, unseen: map[string]bool{}}
}

// sight is a pod that has been in reach of a node whenever that looked, for some time.
type sight struct {
	node string
	run  runtime.RunID
}

// knownAfter is for how long one has to be in reach to be known to serve.
const knownAfter = 20 * time.Second

// survey answers what the pods in reach use, after a moment.
func (sc *scaling) survey(n *Node) {
	boot := n.boot
	sc.w.after(time.Duration(1+sc.rng.IntN(1200))*time.Millisecond, func() {
		n.guarded(boot, func() { n.step(core.Surveyed{Runs: sc.surveyed(n)}) })
	})
}

// served is a pod in reach.
type served struct {
	node *Node
	slot state.SlotID
	run  runtime.RunID
}

// uses puts all of a pod's load on its program. Sidecars are idle, but they must be listed, or the pod counts as not measured.
func (p served) uses(load int64) (used []core.Used) {
	for _, c := range p.node.specs[p.run].Containers {
		used = append(used, core.Used{Container: c.Name})
	}
	used[len(used)-1].CPU = load * 1e6
	return used
}

func (sc *scaling) surveyed(n *Node) map[runtime.RunID][]core.Used {
	w := sc.w
	pods := map[string][]served{}
	for _, other := range w.nodes {
		if other != n && (!other.up || other.paused || !w.net.open(n, other) || !w.net.open(other, n)) {
			continue
		}
		for _, p := range other.host.Statuses(w.now) {
			slot, err := state.ParseSlotID(p.Slot)
			if app := other.specs[p.ID].Labels["app"]; err == nil && app != "" && serves(&p) {
				pods[app] = append(pods[app], served{other, slot, p.ID})
			}
		}
	}
	sc.sights(n, pods)
	out := map[runtime.RunID][]core.Used{}
	for _, app := range slices.Sorted(maps.Keys(pods)) {
		list := pods[app]
		load := int64(0)
		if w.scaling.load != nil {
			load = w.scaling.load(w.net.side[n.index], app) / int64(len(list))
		}
		seen := map[state.SlotID]bool{}
		for _, p := range list {
			if !w.scaling.silent[p.node.name] {
				seen[p.slot] = true
				out[p.run] = p.uses(load)
			}
		}
		w.scaling.unseen[n.name+" "+app] = slices.ContainsFunc(list, func(p served) bool {
			return !seen[p.slot] && w.now-w.scaling.since[sight{n.name, p.run}] > knownAfter
		})
	}
	return out
}

// sights notes which pods are in reach now.
func (sc *scaling) sights(n *Node, pods map[string][]served) {
	w := sc.w
	before := w.scaling.since
	now := maps.Clone(before)
	maps.DeleteFunc(now, func(s sight, _ time.Duration) bool { return s.node == n.name })
	for _, list := range pods {
		for _, p := range list {
			is := sight{n.name, p.run}
			since, known := before[is]
			if now[is] = since; !known {
				now[is] = w.now
			}
		}
	}
	w.scaling.since = now
}

// auditRescale judges that an autoscaler takes no pod for idle of which it knows nothing.
func (sc *scaling) auditRescale(n *Node, f core.Fact) {
	w := sc.w
	w.did("%s: %s %s", n.name, f.About, f.Message)
	if w.Counts.Rescales++; !strings.HasSuffix(f.Message, "All metrics below target") {
		return
	}
	a, err := state.DecodeAutoscaler(f.About, n.newest[f.About])
	if err != nil || a == nil {
		w.violate("anytime: %s scales by %s, which is not there: %v", n.name, f.About, err)
		return
	}
	_, _, app := a.Target.Split()
	if w.Counts.ScaledDown++; w.scaling.unseen[n.name+" "+app] {
		w.violate("anytime: %s scales %s down, and does not know what some of its pods use", n.name, a.Target)
	}
}

// ---- histories

// perPod is what a pod may use, and mostScaled how many there may be.
const (
	perPod     = 50
	mostScaled = 5
)

// operate does something to the load, to an autoscaler, or to who can be measured.
func (sc *scaling) operate(n *Node) {
	w := sc.w
	name := fmt.Sprintf("d%d", sc.rng.IntN(4))
	key := state.MakeKey(state.Autoscalers, "default", name)
	switch k := sc.rng.IntN(10); {
	case k < 4:
		n.put(key, autoscaler(name, 1, mostScaled, 0))
	case k < 5:
		n.remove(key)
	case k < 7:
		silent := sc.anyNode().name
		w.scaling.silent[silent] = !w.scaling.silent[silent]
		w.did("%s is silent: %v", silent, w.scaling.silent[silent])
	default:
		sc.reload()
	}
}

// reload gives each workload on each side another load.
func (sc *scaling) reload() {
	w := sc.w
	loads := map[string]int64{}
	for side := range len(w.nodes) + 1 {
		for i := range 4 {
			loads[fmt.Sprintf("%d d%d", side, i)] = sc.rng.Int64N(6 * perPod)
		}
	}
	w.scaling.load = func(side int, app string) int64 { return loads[fmt.Sprintf("%d %s", side, app)] }
	w.did("the load is %v", loads)
}

// autoscaler is one by what each pod uses; steady is its window for scaling down, in seconds.
func autoscaler(name string, least, most, steady int64) map[string]any {
	return map[string]any{"spec": map[string]any{
		"scaleTargetRef": map[string]any{"apiVersion": "apps/v1", "kind": "Deployment", "name": name},
		"minReplicas":    least, "maxReplicas": most,
		"behavior": map[string]any{"scaleDown": map[string]any{"stabilizationWindowSeconds": steady}},
		"metrics": []any{map[string]any{"type": "Resource", "resource": map[string]any{
			"name": "cpu", "target": map[string]any{"type": "AverageValue", "averageValue": fmt.Sprintf("%dm", perPod)},
		}}},
	}}
}

// judge wants, after a calm in which all can be measured, as many pods as the load asks for.
func (sc *scaling) judge() {
	w := sc.w
	n := w.nodes[0]
	for _, key := range slices.Sorted(maps.Keys(n.seen)) {
		a, err := state.DecodeAutoscaler(key, n.seen[key])
		if key.Resource() != state.Autoscalers || err != nil || a == nil {
			continue
		}
		target, err := state.DecodeWorkload(a.Target, n.seen[a.Target])
		if err != nil || target == nil || target.Replicas == 0 || target.Template.Spec.Containers[0].Image != "web" {
			continue
		}
		_, _, app := a.Target.Split()
		load, have := w.scaling.load(0, app), int64(target.Replicas)
		want := min(max((load+perPod-1)/perPod, 1), mostScaled)
		w.Counts.ScalesJudged++
		if near := 10*(load/have) >= 9*perPod && 10*(load/have) <= 11*perPod; have != want && !near {
			w.violate("eventually: %s has %d replicas for a load of %d, want %d", a.Target, have, load, want)
		}
		status, _ := n.shown[key]["status"].(map[string]any)
		if status["desiredReplicas"] != have {
			w.violate("eventually: %s shows %v for %d replicas", key, status, have)
		}
	}
}
