package testnet

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core"
)

// tiesFeature: the database of the replicated volumes cannot run everywhere. People change labels, selectors, taints and members,
// fill nodes, and leave most of that as it is after the storm.
var tiesFeature = feature{
	name:  "ties",
	needs: []string{"replicated"},
	rises: []string{"Hindered", "Islands", "Outages"},
	join: func(w *World) role {
		w.ties.setUp()
		return role{operate: w.ties.operate, often: 5, fault: w.ties.fault, await: w.ties.judge}
	},
}

// ties are those people, and the rule that a pod follows its volume or its volume the pod.
type ties struct {
	part
	edited []state.Key // workloads that were told to go to another zone
}

const shopZone = "shop"

func inShop(spec map[string]any) {
	spec["nodeSelector"] = map[string]any{corev1.LabelTopologyZone: shopZone}
}

func (n *Node) setZone(name, zone string) {
	if key := state.MakeKey(state.Nodes, "", name); n.seen[key].Live() != nil {
		n.put(key, map[string]any{"metadata": map[string]any{"labels": map[string]any{corev1.LabelTopologyZone: zone}}})
	}
}

// sendTo edits the selector of a workload's pods.
func (n *Node) sendTo(key state.Key, zone string) {
	if n.seen[key].Live() != nil {
		spec := map[string]any{"nodeSelector": map[string]any{corev1.LabelTopologyZone: zone}}
		n.put(key, map[string]any{"spec": map[string]any{"template": map[string]any{"spec": spec}}})
	}
}

var hog = state.MakeKey(state.Pods, "default", "hog")

// crowd takes nearly all processors of a node, so that no pod with a claim fits there.
func (n *Node) crowd(name string) {
	n.put(hog, map[string]any{"spec": map[string]any{"nodeName": name, "containers": []any{map[string]any{
		"name": "app", "image": "web", "resources": map[string]any{"requests": map[string]any{"cpu": fmt.Sprint(room.CPU-5, "m")}},
	}}}})
}

// setUp puts the last nodes into the shop. In a larger cluster those are no voters.
func (ts *ties) setUp() {
	w := ts.w
	for _, n := range w.nodes[max(len(w.nodes)-1-ts.rng.IntN(3), 0):] {
		w.nodes[0].setZone(n.name, shopZone)
	}
	w.replicated.tie = inShop
}

func (ts *ties) operate(n *Node) {
	w, other := ts.w, ts.anyNode()
	switch k := ts.rng.IntN(20); {
	case k < 3:
		n.setZone(other.name, shopZone)
	case k < 6:
		n.setZone(other.name, "office")
	case k < 8:
		n.taint(other.name, "sim:NoSchedule")
	case k < 10:
		n.taint(other.name)
	case k < 12 && n.seen[hog].Live() == nil:
		n.crowd(other.name)
	case k < 12:
		n.remove(hog)
	case k < 13:
		w.members.evict(n, other)
	case k < 17:
		key := w.replicated.key
		if k%2 == 0 {
			key = state.MakeKey(state.Deployments, "default", fmt.Sprint("d", ts.rng.IntN(4)))
		}
		ts.edited = append(ts.edited, key)
		n.sendTo(key, []string{shopZone, "office"}[ts.rng.IntN(2)])
	default:
		w.policies.evictSlotPod(n)
	}
}

func (ts *ties) fault() {
	w := ts.w
	switch ts.rng.IntN(8) {
	case 0: // nothing happens for a while, and whatever is broken stays so
		w.did("a lull")
		w.Run(10 * time.Second)
		w.verdict.greenIsTrue()
	case 1, 2:
		ts.island()
	default:
		w.replicated.fault()
	}
}

// island cuts the nodes that have images off from the others, and then the power of one of them.
func (ts *ties) island() {
	w := ts.w
	w.did("the nodes with images are an island")
	w.reach.note()
	var island []*Node
	for _, n := range w.nodes {
		if w.net.side[n.index] = 0; len(w.engines.on(n).images) > 0 {
			w.net.side[n.index], island = 1, append(island, n)
		}
	}
	if w.net.cutApart(); len(island) > 0 {
		w.Counts.Islands++
		w.crash(island[ts.rng.IntN(len(island))], true)
		w.recover()
		w.Run(time.Duration(ts.rng.Int64N(int64(15 * time.Second))))
	}
}

// open lists the nodes that could run the database, by their records and by what their hosts run.
func (ts *ties) open(wl *state.Workload) (names []string) {
	for _, n := range ts.w.nodes {
		key := state.MakeKey(state.Nodes, "", n.name)
		node, _, _ := state.DecodeNode(key, n.seen[key])
		used := state.Requests(&wl.Template.Spec)
		for _, p := range slottedPods(n) {
			if alive(&p) {
				used = used.Add(n.request(p.ID))
			}
		}
		fits := used.CPU <= room.CPU && used.Memory <= room.Memory && used.Pods <= room.Pods
		if node.Labels[corev1.LabelTopologyZone] == shopZone && len(node.Taints) == 0 && !node.Unschedulable && fits {
			names = append(names, n.name)
		}
	}
	return names
}

// judge wants the database to run if some node could run it. People only do for its volumes what holon asks of them. Afterwards
// they take all hindrances away, so that the other rules can ask for every pod.
func (ts *ties) judge() {
	w, first := ts.w, ts.w.nodes[0]
	for _, key := range ts.edited {
		first.sendTo(key, shopZone)
	}
	w.Run(time.Second)
	if wl := w.replicated.database(first); wl != nil && wl.Replicas > 0 {
		if len(ts.open(wl)) == 0 {
			n := ts.anyNode()
			first.setZone(n.name, shopZone)
			first.taint(n.name)
			w.Run(time.Second)
		}
		ts.awaitDatabase(wl)
	}
	first.remove(hog)
	for _, n := range w.nodes {
		first.setZone(n.name, shopZone)
		first.taint(n.name)
	}
	w.Run(10 * time.Second)
}

func (ts *ties) awaitDatabase(wl *state.Workload) {
	w := ts.w
	const rounds, pause = 40, 3 * time.Second
	for round := 0; !w.verdict.works(wl) && len(w.Violations()) == 0; round++ {
		open := ts.open(wl)
		if len(open) == 0 {
			return
		}
		if round == rounds {
			w.violate("eventually: %s could run on %v and get its data there, and does not: %+v; %+v", wl.Key, open, w.nodes[0].core.View().Replicated, w.nodes[0].why[wl.Key].Slots)
			return
		}
		if w.Run(pause); round%4 == 3 {
			w.replicated.tendVolumes(true)
		}
	}
	if len(ts.open(wl)) < len(w.nodes) && slices.ContainsFunc(w.nodes[0].core.View().Replicated, func(v core.ReplicatedVolume) bool { return len(v.Images) > 1 }) {
		w.Counts.Hindered++
	}
}
