package convert

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state/valid"
)

// The conditions of depends_on.
const (
	Started   = types.ServiceConditionStarted
	Healthy   = types.ServiceConditionHealthy
	Completed = types.ServiceConditionCompletedSuccessfully
)

// The goals of up. Unlike Started, they are not met by a container that has died.
const (
	Running = "running"
	Ready   = "ready" // and healthy, if it has a health check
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
	// Lives names the containers by which a goal is met, if these may yet die. It changes when one is restarted.
	Lives string
}

// Progress judges a condition by the service's workload as the cluster has it, and by the pods of the project.
func (s *Service) Progress(condition string, workload *unstructured.Unstructured, pods []corev1.Pod) Progress {
	if workload == nil || revision(workload) != revision(s.Workload) {
		return Progress{State: "changed or deleted by somebody else", Patience: stuckAfter}
	}
	wanted, met := wantedPods(workload), int64(0)
	worst, lives := Progress{State: "starting"}, ""
	for i := range pods {
		pod := &pods[i]
		if pod.DeletionTimestamp != nil || pod.Annotations[RevisionAnnotation] != revision(workload) {
			continue
		}
		if p := s.podProgress(condition, pod); p.Met {
			met, lives = met+1, lives+p.Lives
		} else if p.Failed || p.Patience >= worst.Patience && !worst.Failed {
			worst = p
		}
	}
	_, complete := conditionOf(workload, "Complete")
	switch {
	case complete && s.mustLive(condition) && wanted > 0:
		return endedEarly
	case complete || met >= wanted:
		return Progress{Met: true, Lives: lives}
	}
	if why, waits := conditionOf(workload, "AwaitsUpdate"); waits {
		return Progress{State: why, Patience: stuckAfter}
	}
	_, failed := conditionOf(workload, "Failed")
	worst.Failed = worst.Failed || failed
	return worst
}

var endedEarly = Progress{State: "exited (0), so it is not healthy", Failed: true}

// mustLive reports whether a service that has ended, even with success, fails a condition.
func (s *Service) mustLive(condition string) bool {
	return s.unhealthyAfter > 0 && (condition == Healthy || condition == Ready && !s.oneShot)
}

func (s *Service) podProgress(condition string, pod *corev1.Pod) Progress {
	status := ContainerStatus(pod, s.Name)
	ended := cmp.Or(status.State.Terminated, status.LastTerminationState.Terminated)
	runs := status.State.Running != nil && pod.Status.Reason == ""
	started := runs || ended != nil
	state, trouble := ServiceState(pod, s.Name)
	switch {
	case pod.Status.Phase == corev1.PodSucceeded && s.mustLive(condition):
		return endedEarly
	case pod.Status.Phase == corev1.PodSucceeded, condition == Started && started, condition == Healthy && runs && status.Ready:
		return Progress{Met: true}
	case runs && (condition == Running || condition == Ready && status.Ready):
		return Progress{Met: true, Lives: fmt.Sprintf("%s/%d ", pod.Name, status.RestartCount)}
	case condition == Running && ended != nil && ended.ExitCode == 0 && pod.Status.Reason == "": // ps tells how to run it only once
		return Progress{Met: true}
	case trouble != "":
		return Progress{State: state + ": " + trouble, Patience: stuckAfter}
	case started && (condition == Healthy || condition == Ready):
		return Progress{State: state, Patience: cmp.Or(s.unhealthyAfter, stuckAfter)}
	case started && condition == Running: // it may be waiting for a database in its own way
		return Progress{State: state, Patience: stuckAfter}
	case len(pod.Spec.InitContainers) > 0 && condition != Completed:
		return s.behindSidecars(pod, state)
	}
	return Progress{State: state}
}

// behindSidecars is the progress of a service that starts when others in its pod are healthy.
func (s *Service) behindSidecars(pod *corev1.Pod, state string) Progress {
	for _, c := range pod.Spec.InitContainers {
		status := ContainerStatus(pod, c.Name)
		other, trouble := ServiceState(pod, c.Name)
		if begun := status.State.Running != nil || status.RestartCount > 0; trouble != "" || begun && !valid.Deref(status.Started) {
			return Progress{State: "waiting for " + c.Name + ", which is " + other, Patience: max(s.podUnhealthyAfter, stuckAfter)}
		}
	}
	return Progress{State: state}
}

// schedulersWords puts what the scheduler says into the terms of a Compose file, which has no affinities.
var schedulersWords = strings.NewReplacer(
	"didn't match Pod's node affinity/selector", "don't have its bind mounts or don't meet its constraints",
	"had volume node affinity conflict", "don't have its data",
	"didn't match pod anti-affinity rules", "have max_replicas_per_node already",
)

// PodState is ServiceState for the service that a pod is named after.
func PodState(pod *corev1.Pod) (state, trouble string) {
	return ServiceState(pod, pod.Labels[ServiceLabel])
}

// ServiceState describes a service's container in Compose's words, and says what keeps it from running, if anything does.
func ServiceState(pod *corev1.Pod, service string) (state, trouble string) {
	status := ContainerStatus(pod, service)
	switch now, last := status.State, status.LastTerminationState.Terminated; {
	case pod.Status.Reason != "":
		return pod.Status.Reason, pod.Status.Message
	case pod.DeletionTimestamp != nil:
		return "stopping", ""
	case now.Running != nil && ContainerOf(&pod.Spec, service).ReadinessProbe == nil:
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
	case now.Waiting != nil && now.Waiting.Reason == "Restoring":
		return "restoring", ""
	case now.Waiting != nil && now.Waiting.Reason == "VolumeNotMounted": // a few seconds at each start, so it gets the usual patience
		return "waiting for its volume", now.Waiting.Message
	case now.Waiting != nil && strings.Contains(now.Waiting.Message, "hostPath "): // its reason is only ContainerCreating
		return "FailedMount", now.Waiting.Message
	case now.Waiting != nil && now.Waiting.Reason != "ContainerCreating" && now.Waiting.Reason != "PodInitializing":
		return now.Waiting.Reason, now.Waiting.Message
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return "pending", schedulersWords.Replace(c.Message)
		}
	}
	return "starting", ""
}

// ContainerStatus is that of a service's container; zero if the pod has none yet.
func ContainerStatus(pod *corev1.Pod, service string) corev1.ContainerStatus {
	name := ContainerOf(&pod.Spec, service).Name
	for _, status := range slices.Concat(pod.Status.ContainerStatuses, pod.Status.InitContainerStatuses) {
		if status.Name == name {
			return status
		}
	}
	return corev1.ContainerStatus{}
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
