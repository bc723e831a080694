package convert

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// The conditions of depends_on.
const (
	Started   = types.ServiceConditionStarted
	Healthy   = types.ServiceConditionHealthy
	Completed = types.ServiceConditionCompletedSuccessfully
)

// stuckAfter is how long a pod may lack a node, an image or a file. For a moment that is normal: objects take time to reach all nodes.
const stuckAfter = 30 * time.Second

// Progress is how far a service is from a condition.
type Progress struct {
	Met    bool
	Failed bool   // it will never be met
	State  string // why it is not met
	// Patience is how long this state may last before it counts as a failure; 0: it is no sign of trouble.
	Patience time.Duration
}

// Progress judges a condition by the service's workload as the cluster has it, and by the pods of the project.
func (s *Service) Progress(condition string, workload *unstructured.Unstructured, pods []corev1.Pod) Progress {
	if workload == nil || revision(workload) != revision(s.Workload) {
		return Progress{State: "changed or deleted by somebody else", Patience: stuckAfter}
	}
	wanted, met := wantedPods(workload), int64(0)
	worst := Progress{State: "starting"}
	for i := range pods {
		pod := &pods[i]
		if pod.DeletionTimestamp != nil || pod.Annotations[RevisionAnnotation] != revision(workload) {
			continue
		}
		if p := s.podProgress(condition, pod); p.Met {
			met++
		} else if p.Patience >= worst.Patience {
			worst = p
		}
	}
	if _, complete := conditionOf(workload, "Complete"); complete || met >= wanted {
		return Progress{Met: true}
	}
	if why, waits := conditionOf(workload, "AwaitsUpdate"); waits {
		return Progress{State: why, Patience: stuckAfter}
	}
	_, worst.Failed = conditionOf(workload, "Failed")
	return worst
}

func (s *Service) podProgress(condition string, pod *corev1.Pod) Progress {
	status := containerStatus(pod)
	started := status.State.Running != nil || status.State.Terminated != nil || status.LastTerminationState.Terminated != nil
	if pod.Status.Phase == corev1.PodSucceeded || condition == Started && started || condition == Healthy && status.Ready {
		return Progress{Met: true}
	}
	state, trouble := PodState(pod)
	switch {
	case started && condition == Healthy:
		return Progress{State: state, Patience: cmp.Or(s.unhealthyAfter, stuckAfter)}
	case trouble != "":
		return Progress{State: state + ": " + trouble, Patience: stuckAfter}
	}
	return Progress{State: state}
}

// PodState describes a pod in Compose's words, and says what keeps it from running, if anything does.
func PodState(pod *corev1.Pod) (state, trouble string) {
	status := containerStatus(pod)
	switch now, last := status.State, status.LastTerminationState.Terminated; {
	case pod.Status.Reason != "":
		return pod.Status.Reason, pod.Status.Message
	case pod.DeletionTimestamp != nil:
		return "stopping", ""
	case now.Running != nil && pod.Spec.Containers[0].ReadinessProbe == nil:
		return "running", ""
	case now.Running != nil && status.Ready:
		return "healthy", ""
	case now.Running != nil && status.Started != nil && !*status.Started:
		return "not healthy yet", ""
	case now.Running != nil:
		return "not healthy", ""
	case now.Terminated != nil:
		return fmt.Sprintf("exited (%d)", now.Terminated.ExitCode), ""
	case last != nil:
		return fmt.Sprintf("restarting (%d)", last.ExitCode), ""
	case now.Waiting != nil && now.Waiting.Reason == "Pulling":
		return "pulling", ""
	case now.Waiting != nil && strings.Contains(now.Waiting.Message, "hostPath "): // its reason is only ContainerCreating
		return "FailedMount", now.Waiting.Message
	case now.Waiting != nil && now.Waiting.Reason != "ContainerCreating":
		return now.Waiting.Reason, now.Waiting.Message
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return "pending", c.Message
		}
	}
	return "starting", ""
}

func containerStatus(pod *corev1.Pod) corev1.ContainerStatus {
	if len(pod.Status.ContainerStatuses) == 0 {
		return corev1.ContainerStatus{}
	}
	return pod.Status.ContainerStatuses[0]
}

func wantedPods(workload *unstructured.Unstructured) int64 {
	for _, field := range []string{"replicas", "completions"} {
		if n, ok, _ := unstructured.NestedInt64(workload.Object, "spec", field); ok {
			return n
		}
	}
	n, _, _ := unstructured.NestedInt64(workload.Object, "status", "desiredNumberScheduled")
	return max(n, 1) // a new DaemonSet has not counted its nodes yet
}

// revision is empty for objects that are not workloads.
func revision(workload *unstructured.Unstructured) string {
	text, _, _ := unstructured.NestedString(workload.Object, "spec", "template", "metadata", "annotations", RevisionAnnotation)
	return text
}

func conditionOf(workload *unstructured.Unstructured, kind string) (message string, holds bool) {
	conditions, _, _ := unstructured.NestedSlice(workload.Object, "status", "conditions")
	for _, c := range conditions {
		if fields, _ := c.(map[string]any); fields["type"] == kind && fields["status"] == "True" {
			message, _ = fields["message"].(string)
			return message, true
		}
	}
	return "", false
}
