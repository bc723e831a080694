package testnet

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
)

const shopZone = "shop"

func inShop(spec map[string]any) {
	spec["nodeSelector"] = map[string]any{corev1.LabelTopologyZone: shopZone}
}

func (n *Node) setZone(name, zone string) {
	if key := state.MakeKey(state.Nodes, "", name); n.seen[key].Live() != nil {
		n.put(key, map[string]any{"metadata": map[string]any{"labels": map[string]any{corev1.LabelTopologyZone: zone}}})
	}
}

var hog = state.MakeKey(state.Pods, "default", "hog")

// crowd takes nearly all processors of a node, so that no pod with a claim fits there.
func (n *Node) crowd(name string) {
	n.put(hog, map[string]any{"spec": map[string]any{"nodeName": name, "containers": []any{map[string]any{
		"name": "app", "image": "web", "resources": map[string]any{"requests": map[string]any{"cpu": fmt.Sprint(room.CPU-5, "m")}},
	}}}})
}
