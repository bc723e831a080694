package manifests

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
)

// noteImages lists what a workload of a release needs in order to start, so that the node can fetch that before it applies the commit.
func (run *checkoutRun) noteImages(r client.Resource, o *unstructured.Unstructured) {
	replicas, counted, _ := unstructured.NestedInt64(o.Object, "spec", "replicas")
	typed := kinds.NewObject(o.GroupVersionKind())
	if !run.order.Check || !run.order.Release || counted && replicas == 0 || typed == nil || kinds.IntoGo(o.Object, typed) != nil {
		return
	}
	spec := kinds.PodSpecOf(typed)
	if spec == nil {
		return
	}
	w := holonv1.GitWorkload{Resource: r.GroupResource(), Namespace: o.GetNamespace(), Name: o.GetName(), Account: spec.ServiceAccountName}
	for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
		if w.Images = append(w.Images, c.Image); c.ImagePullPolicy == corev1.PullNever {
			w.NeverPulled = append(w.NeverPulled, c.Image)
		}
	}
	for _, ref := range spec.ImagePullSecrets {
		w.Secrets = append(w.Secrets, ref.Name)
	}
	run.outcome.Workloads = append(run.outcome.Workloads, w)
}
