package released

import (
	"cmp"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
)

// Unsaved lists the paths of hosts that pods use and that backups leave out. The operating system's own do not count.
func Unsaved(now *cache.State) []holonv1.Unsaved {
	list, claimed := []holonv1.Unsaved{}, map[string][]string{} // by node
	for _, o := range now.List(state.Claims, "") {
		notes := cache.Annotations(o.Value())
		if name, node := notes[state.PathAnnotation], state.DataNode(notes); name != "" && node != "" {
			claimed[node] = append(claimed[node], name)
			if valid.BackupPolicyOf(notes).Mode == valid.BackupNone {
				list = append(list, holonv1.Unsaved{Namespace: o.Namespace, Node: node, Path: name, Claim: o.Name})
			}
		}
	}
	for _, o := range now.List(state.Pods, "") {
		spec, _ := o.Value()["spec"].(map[string]any)
		var whole corev1.Pod
		if spec["volumes"] == nil || kinds.IntoGo(map[string]any{"spec": map[string]any{"volumes": spec["volumes"], "nodeName": spec["nodeName"]}}, &whole) != nil {
			continue
		}
		pod := &whole.Spec
		for _, v := range pod.Volumes {
			if name := dataPath(v.HostPath); name != "" && pod.NodeName != "" &&
				!slices.ContainsFunc(claimed[pod.NodeName], func(dir string) bool { return state.Within(name, dir) }) {
				list = append(list, holonv1.Unsaved{Namespace: o.Namespace, Node: pod.NodeName, Path: name, Pod: o.Name})
			}
		}
	}
	order := func(a, b holonv1.Unsaved) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Path, b.Path), cmp.Compare(a.Node, b.Node))
	}
	slices.SortStableFunc(list, order)
	return slices.CompactFunc(list, func(a, b holonv1.Unsaved) bool { return order(a, b) == 0 })
}

// dataPath is the path of a hostPath that may have data; empty for the system's, and for the directory of a claim.
func dataPath(v *corev1.HostPathVolumeSource) string {
	if v == nil || slices.Contains([]corev1.HostPathType{corev1.HostPathSocket, corev1.HostPathCharDev, corev1.HostPathBlockDev}, valid.Deref(v.Type)) {
		return ""
	}
	name := path.Clean(v.Path)
	borrowed := slices.ContainsFunc(strings.Split(name, "/"), func(part string) bool {
		_, ok := state.ClaimOfVolume(part)
		return ok
	})
	if borrowed || state.SystemPath(name) {
		return ""
	}
	return name
}
