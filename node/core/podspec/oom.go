package podspec

import (
	"math"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
)

// kubelet's values of oom_score_adj. The kernel adds the thousandths of memory that a process uses, and kills the highest.
const (
	guaranteedScore = -997
	bestEffortScore = 1000
)

// oomScore ranks a container for the host's OOM killer as kubelet does, by the class of its pod and the memory it requests.
func (p *Pod) oomScore(c *corev1.Container) int {
	pod := &p.Template.Spec
	switch class := state.QOSClass(pod); {
	case class == corev1.PodQOSGuaranteed || pod.PriorityClassName == "system-node-critical":
		return guaranteedScore
	case class == corev1.PodQOSBestEffort:
		return bestEffortScore
	}
	request := requestsOf(c).Memory
	if state.Sidecar(c) { // it is not to go before all that it serves
		least := int64(math.MaxInt64)
		for i := range pod.Containers {
			least = min(least, requestsOf(&pod.Containers[i]).Memory)
		}
		request = max(request, least)
	}
	share := min(float64(request)/float64(max(p.Node.Allocatable.Memory, 1)), 1)
	return min(max(1000-int(1000*share), 1000+guaranteedScore), bestEffortScore-1)
}

// requestsOf takes a limit for a missing request, which only the API's defaults of a bare Pod fill in.
func requestsOf(c *corev1.Container) state.Resources {
	return state.Requests(&corev1.PodSpec{Containers: []corev1.Container{*c}})
}
