package kinds

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
	"holon/node/api/fields"
)

// ReplicationControllers and ReplicaSets keep a number of pods. Most ReplicaSets are pictures of
// a Deployment's templates: those change with it alone.

var replicationControllerKind = served(state.ReplicationControllers, Kind{
	Verbs:        allVerbs,
	Subresources: []Subresource{{"scale", ScaleKind, []string{"get", "patch", "update"}}},
	Fields:       fields.ReplicationController,
	Advise:       adviceOn(func(r *corev1.ReplicationController) []string { return adviseTemplate(r.Spec.Template) }),
	columns:      replicaSetColumns,
	row: row(func(r *corev1.ReplicationController) []any {
		names, images := containersOf(r.Spec.Template)
		return []any{
			r.Name, int64(Deref(r.Spec.Replicas)), int64(r.Status.Replicas), int64(r.Status.ReadyReplicas),
			age(r.CreationTimestamp), names, images, metav1.FormatLabelSelector(&metav1.LabelSelector{MatchLabels: r.Spec.Selector}),
		}
	}),
})

var replicaSetKind = served(state.ReplicaSets, Kind{
	Verbs:        allVerbs,
	Subresources: []Subresource{{"scale", ScaleKind, []string{"get", "patch", "update"}}},
	Fields:       fields.ReplicaSet,
	Advise:       adviceOn(func(r *appsv1.ReplicaSet) []string { return adviseTemplate(&r.Spec.Template) }),
	Selectable:   []string{"status.replicas"},
	columns:      replicaSetColumns, row: row(replicaSetRow),
})

// OfDeployment reports whether o is a ReplicaSet that shows a template of a Deployment.
func OfDeployment(o cache.Object) bool { return DeploymentOf(o) != "" }

// DeploymentOf names the Deployment of which a ReplicaSet shows a template; empty: it is one of
// its own.
func DeploymentOf(o cache.Object) string {
	if o.Resource != state.ReplicaSets {
		return ""
	}
	owners, _, _ := unstructured.NestedSlice(o.Value(), "metadata", "ownerReferences")
	for _, owner := range owners {
		if ref, _ := owner.(map[string]any); ref["kind"] == "Deployment" && ref["controller"] == true {
			name, _ := ref["name"].(string)
			return name
		}
	}
	return ""
}

// DerivedPod tells a pod that holon made for a workload from one that somebody created.
func DerivedPod(o cache.Object) bool {
	if o.Resource != state.Pods {
		return false
	}
	return slices.ContainsFunc((&unstructured.Unstructured{Object: o.Value()}).GetOwnerReferences(), func(owner metav1.OwnerReference) bool {
		return valid.Derives(&owner)
	})
}

// PodSpecOf is the spec of a pod, or of the pods of any workload; nil for other objects.
func PodSpecOf(obj runtime.Object) *corev1.PodSpec {
	switch o := obj.(type) {
	case *appsv1.ReplicaSet:
		return &o.Spec.Template.Spec
	case *corev1.ReplicationController:
		if o.Spec.Template != nil {
			return &o.Spec.Template.Spec
		}
	case *batchv1.Job:
		return &o.Spec.Template.Spec
	case *batchv1.CronJob:
		return &o.Spec.JobTemplate.Spec.Template.Spec
	}
	return podSpecOf(obj)
}
