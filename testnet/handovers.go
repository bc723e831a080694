package testnet

import (
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core"
	"holon/runtime"
)

// handoversFeature: pods are released, orphaned and adopted.
var handoversFeature = feature{
	name:  "handovers",
	tune:  func(h *history) { h.slowTo(500 * time.Millisecond) },
	rises: []string{"ChangedHands"},
	join: func(w *World) role {
		return role{operate: w.handovers.operate, often: 24}
	},
}

// handovers are the clients that do so.
type handovers struct{ part }

// heirs are the slots that have taken over runs, as far as this node knows. A runtime only knows the slot that a run was made for.
func (n *Node) heirs() map[state.RunID]state.Slot {
	var takers []state.Key
	for key, rec := range n.newest {
		if key.Resource() == state.Slots && rec.Live() != nil && rec.Live().Registers[state.SlotTaken].Value != nil {
			takers = append(takers, key)
		}
	}
	slices.Sort(takers)
	heirs := map[state.RunID]state.Slot{}
	for _, key := range takers {
		if s, ok, _ := state.DecodeSlot(key, n.newest[key]); ok && s.Taken.Run != "" && s.Taken.Hops >= heirs[s.Taken.Run].Taken.Hops {
			heirs[s.Taken.Run] = s
		}
	}
	return heirs
}

// slottedPods are the pods of a node, each under the slot that has it now.
func slottedPods(n *Node) []runtime.Status {
	pods, heirs := slices.Clone(n.host.Statuses(n.w.now)), n.heirs()
	for i := range pods {
		if s, taken := heirs[state.RunID(pods[i].ID)]; taken {
			pods[i].Slot = s.ID.String()
		}
	}
	return pods
}

// labelled is a workload whose selector is the label app.
func labelled(app, image string, replicas int) map[string]any {
	labels := map[string]any{"app": app}
	return map[string]any{"metadata": map[string]any{"labels": labels}, "spec": map[string]any{
		"replicas": int64(replicas), "selector": map[string]any{"matchLabels": labels},
		"template": map[string]any{"metadata": map[string]any{"labels": labels}, "spec": map[string]any{
			"containers": []any{map[string]any{"name": "app", "image": image}},
		}},
	}}
}

// shownPods lists the pods that a node shows, by name.
func shownPods(n *Node) (pods []*corev1.Pod) {
	for _, key := range slices.Sorted(maps.Keys(n.shown)) {
		var p corev1.Pod
		if key.Resource() == state.Pods && state.Convert(n.shown[key], &p) == nil {
			pods = append(pods, &p)
		}
	}
	return pods
}

// amending is the request that changes a derived pod.
func amending(pod *corev1.Pod, change func(*corev1.Pod)) core.Mutate {
	next := pod.DeepCopy()
	change(next)
	op := core.Mutate{
		Key: state.MakeKey(state.PodMeta, pod.Namespace, string(pod.UID)), NewUID: state.DerivedUID("podmeta", string(pod.UID)), Upsert: true,
	}
	op.Old, op.New = state.Amend(pod, next)
	return op
}

// operate has a client make a workload, orphan its pods, or take one out by its label.
func (ho *handovers) operate(n *Node) {
	rng := ho.rng
	app := fmt.Sprint("h", rng.IntN(3))
	key := state.MakeKey([]string{state.Deployments, state.ReplicaSets}[rng.IntN(2)], "default", app)
	pods := slices.DeleteFunc(shownPods(n), func(p *corev1.Pod) bool { return p.Labels["app"] != app || len(p.OwnerReferences) == 0 })
	switch live, k := n.seen[key].Live(), rng.IntN(4); {
	case live == nil || k == 0:
		n.put(key, labelled(app, "web", 1+rng.IntN(3)))
	case k == 1 && len(pods) > 0:
		n.ask(amending(pods[rng.IntN(len(pods))], func(p *corev1.Pod) { delete(p.Labels, "app") }), func(core.Ack) {})
	case k == 2:
		n.mutate(core.Mutate{Key: key, UID: live.UID, Delete: true, Cascade: state.Orphan})
	}
}
