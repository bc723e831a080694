package drill

import (
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/client"
	"holon/crdt/state"
	"holon/internal/rollout"
	"holon/node/api/holonv1"
	"holon/node/api/view"
)

// evictable are the kinds whose pod gets a successor elsewhere when it is evicted. A bare Pod would be deleted, and a Job's run twice.
var evictable = []string{"Deployment", "StatefulSet", "ReplicaSet", "ReplicationController"}

// layout is where an application is at one moment. Its methods only compute.
type layout struct {
	app     *holonv1.App
	pods    []corev1.Pod // of the whole namespace
	claims  []corev1.PersistentVolumeClaim
	volumes []view.Replicated // the application's
}

// A step moves a replicated volume with its pods, or one pod without data.
type step struct {
	claim string
	pod   *corev1.Pod
}

func workloadOf(pod *corev1.Pod) holonv1.AppWorkload {
	owner := metav1.GetControllerOf(pod)
	switch hash := pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey]; {
	case owner == nil || !slices.Contains(evictable, owner.Kind) && owner.Kind != "DaemonSet" && owner.Kind != "Job":
		return holonv1.AppWorkload{Kind: "Pod", Name: pod.Name}
	case owner.Kind == "ReplicaSet" && hash != "":
		return holonv1.AppWorkload{Kind: "Deployment", Name: strings.TrimSuffix(owner.Name, "-"+hash)}
	}
	return holonv1.AppWorkload{Kind: owner.Kind, Name: owner.Name}
}

func alive(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && !rollout.PodEnded(pod)
}

func (l *layout) owns(pod *corev1.Pod) bool { return slices.Contains(l.app.Workloads, workloadOf(pod)) }

// own lists the application's pods that have not ended.
func (l *layout) own() (pods []*corev1.Pod) {
	for i := range l.pods {
		if pod := &l.pods[i]; alive(pod) && l.owns(pod) {
			pods = append(pods, pod)
		}
	}
	return pods
}

func mounts(pod *corev1.Pod, claim string) bool {
	return slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
		return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == claim
	})
}

// data lists the claims of a pod that are on a node.
func (l *layout) data(pod *corev1.Pod) (names []string) {
	for i := range l.claims {
		if c := &l.claims[i]; mounts(pod, c.Name) && state.DataNode(c.Annotations) != "" {
			names = append(names, c.Name)
		}
	}
	return names
}

func (l *layout) primary(claim string) string {
	if i := slices.IndexFunc(l.volumes, func(v view.Replicated) bool { return v.Claim == claim }); i >= 0 {
		return l.volumes[i].Images[0].Node
	}
	return ""
}

// machines lists those that run its pods, and then those that have a copy of its volumes.
func (l *layout) machines() (nodes []string) {
	add := func(node string) {
		if node != "" && !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	for _, v := range l.volumes {
		add(v.Images[0].Node)
	}
	for _, pod := range l.own() {
		add(pod.Spec.NodeName)
	}
	for _, v := range l.volumes {
		for _, image := range v.Images {
			add(image.Node)
		}
	}
	return nodes
}

// together is a claim with all that would move along with it, and the pods that would.
func (l *layout) together(claim string) (claims []string, pods []*corev1.Pod) {
	claims = []string{claim}
	for at := 0; at < len(claims); at++ {
		for i := range l.pods {
			if pod := &l.pods[i]; alive(pod) && mounts(pod, claims[at]) && !slices.Contains(pods, pod) {
				pods = append(pods, pod)
				claims = append(claims, slices.DeleteFunc(l.data(pod), func(c string) bool { return slices.Contains(claims, c) })...)
			}
		}
	}
	return claims, pods
}

// stepsOff says how the application leaves a machine, and what stays. It fails if that would restart a pod of another one.
func (l *layout) stepsOff(node string) (steps []step, stays []string, _ error) {
	var covered []*corev1.Pod
	for _, pod := range l.own() {
		if pod.Spec.NodeName != node || slices.Contains(covered, pod) {
			continue
		}
		data := l.data(pod)
		if len(data) == 0 {
			if kind := workloadOf(pod).Kind; slices.Contains(evictable, kind) {
				steps = append(steps, step{pod: pod})
			} else {
				stays = append(stays, fmt.Sprintf("pod %s stays on %s, as those of the kind %s do", pod.Name, node, kind))
			}
			continue
		}
		claims, pods := l.together(data[0])
		covered = append(covered, pods...)
		local := slices.IndexFunc(claims, func(c string) bool { return l.primary(c) == "" })
		switch foreign := slices.IndexFunc(pods, func(p *corev1.Pod) bool { return !l.owns(p) }); {
		case foreign >= 0:
			return nil, nil, fmt.Errorf("pod %s is no part of it, and would restart with the claim %s", pods[foreign].Name, data[0])
		case local >= 0:
			stays = append(stays, fmt.Sprintf("pod %s stays on %s with its claim %s, which is not replicated", pod.Name, node, claims[local]))
		default:
			steps = append(steps, step{claim: data[0]})
		}
	}
	return steps, stays, nil
}

// ready counts the ready pods of each workload that is meant to last.
func (l *layout) ready() map[holonv1.AppWorkload]int {
	counts := map[holonv1.AppWorkload]int{}
	for _, pod := range l.own() {
		if pod.Spec.RestartPolicy == corev1.RestartPolicyAlways && client.PodReady(pod) {
			counts[workloadOf(pod)]++
		}
	}
	return counts
}

// short names a workload that has fewer ready pods than before, and says whether any has none.
func (l *layout) short(before map[holonv1.AppWorkload]int) (why string, down bool) {
	now := l.ready()
	for _, w := range l.app.Workloads {
		if now[w] < before[w] {
			why, down = fmt.Sprintf("%s %s has %d of %d pods ready", w.Kind, w.Name, now[w], before[w]), down || now[w] == 0
		}
	}
	return why, down
}

// unsafe says why a volume must not move now.
func (l *layout) unsafe() string {
	for _, v := range l.volumes {
		if v.InStep < v.Wanted {
			return fmt.Sprintf("the volume of %s has %d of its %d copies in step", v.Claim, v.InStep, v.Wanted)
		}
	}
	return ""
}

// remains names a pod that has yet to leave.
func (l *layout) remains(leaving []*corev1.Pod) string {
	for i := range l.pods {
		pod := &l.pods[i]
		if alive(pod) && slices.ContainsFunc(leaving, func(p *corev1.Pod) bool { return p.UID == pod.UID && p.Spec.NodeName == pod.Spec.NodeName }) {
			return "pod " + pod.Name + " is still on " + pod.Spec.NodeName
		}
	}
	return ""
}
