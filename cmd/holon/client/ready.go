package client

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/internal/rollout"
)

// NodeReady reports whether a node's Ready condition is true.
func NodeReady(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// PodReady reports whether a pod's Ready condition is true.
func PodReady(p *corev1.Pod) bool { return rollout.PodReady(p) }
