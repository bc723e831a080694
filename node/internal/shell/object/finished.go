package object

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
)

// CheckFinishedPods refuses to give a claim other data while a bare Pod that has finished names it. Only its containers say
// that it has finished, so it would run again when it is made anew, and it may be one that seeds or wipes a database.
func CheckFinishedPods(c *cache.Cache, namespace, claim string) error {
	pods, err := Typed[corev1.Pod](c.Now().List(state.Pods, namespace))
	for _, pod := range pods {
		finished := pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
		names := slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
			return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == claim
		})
		if finished && names && metav1.GetControllerOf(pod) == nil {
			return fmt.Errorf("%w: pod %s has finished, and would run again with this data; remove it first: holon delete pod -n %s %[2]s",
				holonv1.ErrStays, pod.Name, namespace)
		}
	}
	return err
}
