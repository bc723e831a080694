package state

import corev1 "k8s.io/api/core/v1"

// ClosedGates lists the readiness gates of a pod whose condition is not true. status is what clients have written of its status.
func ClosedGates(spec *corev1.PodSpec, status map[string]any) (closed []string) {
	conditions, _ := status["conditions"].([]any)
	for _, gate := range spec.ReadinessGates {
		open := false
		for _, one := range conditions {
			c, _ := one.(map[string]any)
			open = open || c["type"] == string(gate.ConditionType) && c["status"] == string(corev1.ConditionTrue)
		}
		if !open {
			closed = append(closed, string(gate.ConditionType))
		}
	}
	return closed
}
