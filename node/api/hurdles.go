package api

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/crdt/state"
)

// How long somebody waits for a container that does not run yet.
const (
	// settleWait is for what other nodes know already and this one is about to hear.
	settleWait = 500 * time.Millisecond
	// startWait is what who follows a log gives a container that is on its way, stuckWait one
	// that waits for more than time.
	startWait = 30 * time.Second
	stuckWait = 3 * time.Second
)

// onItsWay are the reasons that pass by themselves.
var onItsWay = []string{"ContainerCreating", "PodInitializing", "Pulling", state.Restoring, state.AwaitsMount}

// hurdle is why a container cannot be asked for something, in the words of kubelet and the API
// server, and for how long that is worth waiting.
type hurdle struct {
	error
	wait time.Duration
}

func (h *hurdle) Unwrap() error { return h.error }

func hurdleOf(wait time.Duration, format string, args ...any) error {
	return &hurdle{apierrors.NewBadRequest(fmt.Sprintf(format, args...)), wait}
}

// awaitPod finds the pod that a request is about and waits until check lets it pass, at most
// as long as the hurdle is worth.
func (h *streamHandlers) awaitPod(ctx context.Context, t *target, check func(*corev1.Pod) error) (*corev1.Pod, error) {
	began := time.Now()
	for {
		changed := h.cache.Changed()
		pod, err := h.findPod(t)
		if err == nil {
			err = check(pod)
		}
		obstacle, is := err.(*hurdle) //nolint:errorlint // nobody wraps it on the way here
		if !is {
			return pod, err
		}
		left := time.NewTimer(obstacle.wait - time.Since(began))
		select {
		case <-changed:
			left.Stop()
		case <-left.C:
			return nil, obstacle.error
		case <-ctx.Done():
			left.Stop()
			return nil, obstacle.error
		}
	}
}

// canLog says whose log a request gets: that of the newest attempt of a container, or of the
// one before.
func canLog(pod *corev1.Pod, container string, previous, follow bool) (before bool, err error) {
	status := statusIn(pod, container)
	if lost(pod) {
		return previous, nil // its node says nothing, and that is what there is to be said
	}
	switch {
	case previous && (status == nil || status.LastTerminationState.Terminated == nil):
		return false, hurdleOf(settleWait, "previous terminated container %q in pod %q not found", container, pod.Name)
	case previous:
		return status.State.Waiting == nil, nil // who waits for a restart is the one that ended last
	case status != nil && (status.State.Running != nil || status.State.Terminated != nil || status.LastTerminationState.Terminated != nil):
		return false, nil
	case completed(pod):
		return false, hurdleOf(0, "container %q in pod %q is terminated%s", container, pod.Name, because(pod.Status.Message))
	}
	why, passes := whyWaiting(pod, status)
	wait := settleWait
	switch {
	case follow && passes:
		wait = startWait
	case follow:
		wait = stuckWait
	}
	return false, hurdleOf(wait, "container %q in pod %q is waiting to start: %s", container, pod.Name, why)
}

// canEnter says why there is no exec in a container, and no attach to it; nil: there is.
func canEnter(pod *corev1.Pod, container, sub string) error {
	status := statusIn(pod, container)
	switch {
	case completed(pod) && sub == "attach":
		return hurdleOf(0, "cannot attach a container in a completed pod; current phase is %s", pod.Status.Phase)
	case completed(pod):
		return hurdleOf(0, "cannot exec into a container in a completed pod; current phase is %s", pod.Status.Phase)
	case lost(pod), status != nil && status.State.Running != nil:
		return nil
	case pod.Spec.NodeName == "":
		return hurdleOf(settleWait, "%s", unplaced(pod))
	case status != nil && status.State.Terminated != nil:
		ended := status.State.Terminated
		return hurdleOf(settleWait, "container %q in pod %q has ended: %s, exit code %d", container, pod.Name, ended.Reason, ended.ExitCode)
	}
	why, _ := whyWaiting(pod, status)
	if status != nil && status.LastTerminationState.Terminated != nil {
		return hurdleOf(settleWait, "container %q in pod %q is waiting to start again: %s", container, pod.Name, why)
	}
	return hurdleOf(settleWait, "container %q in pod %q is waiting to start: %s", container, pod.Name, why)
}

// canConnect says why no port of a pod can be reached; nil: somebody may listen.
func canConnect(pod *corev1.Pod) error {
	if pod.Status.Phase == corev1.PodRunning || lost(pod) && !completed(pod) {
		return nil
	}
	wait := settleWait
	if completed(pod) {
		wait = 0
	}
	return hurdleOf(wait, "unable to forward port because pod is not running. Current status=%s", pod.Status.Phase)
}

// whyWaiting tells what a container that has not been started waits for, and whether that
// passes by itself.
func whyWaiting(pod *corev1.Pod, status *corev1.ContainerStatus) (why string, passes bool) {
	switch {
	case pod.Spec.NodeName == "":
		return unplaced(pod), false
	case status == nil || status.State.Waiting == nil: // its node has not said anything yet
		return "ContainerCreating", true
	}
	waiting := status.State.Waiting
	words := waiting.Reason
	switch words {
	case "ErrImagePull":
		words = "image can't be pulled"
	case "ImagePullBackOff":
		words = "trying and failing to pull image"
	}
	return words + because(waiting.Message), slices.Contains(onItsWay, waiting.Reason)
}

// unplaced is said of a pod that is on no node.
func unplaced(pod *corev1.Pod) string {
	why := ""
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status != corev1.ConditionTrue {
			why = c.Message
		}
	}
	return fmt.Sprintf("pod %s does not have a host assigned%s", pod.Name, because(why))
}

func because(why string) string {
	if why == "" {
		return ""
	}
	return ": " + why
}

func completed(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

// lost tells a pod whose node is out of reach: what is shown of it may have changed.
func lost(pod *corev1.Pod) bool { return pod.Status.Reason == "NodeUnreachable" }

// statusIn finds what is known of a container; nil: nothing yet.
func statusIn(pod *corev1.Pod, container string) *corev1.ContainerStatus {
	for _, list := range [][]corev1.ContainerStatus{pod.Status.ContainerStatuses, pod.Status.InitContainerStatuses, pod.Status.EphemeralContainerStatuses} {
		for i := range list {
			if list[i].Name == container {
				return &list[i]
			}
		}
	}
	return nil
}
