package valid

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// DefaultReplicationController fills in what a ReplicationController does not say.
func DefaultReplicationController(r *corev1.ReplicationController) {
	setDefault(&r.Spec.Replicas, 1)
	t := r.Spec.Template
	if t == nil {
		return
	}
	if len(r.Spec.Selector) == 0 {
		r.Spec.Selector = t.Labels
	}
	if len(r.Labels) == 0 {
		r.Labels = t.Labels
	}
	defaultPodSpec(&t.Spec)
}

// DefaultReplicaSet fills in what a ReplicaSet does not say.
func DefaultReplicaSet(r *appsv1.ReplicaSet) {
	setDefault(&r.Spec.Replicas, 1)
	if len(r.Labels) == 0 {
		r.Labels = r.Spec.Template.Labels
	}
	defaultPodSpec(&r.Spec.Template.Spec)
}

// ReplicationController says what is wrong with a ReplicationController.
func ReplicationController(r *corev1.ReplicationController) field.ErrorList {
	at := field.NewPath("spec")
	if r.Spec.Template == nil {
		return field.ErrorList{field.Required(at.Child("template"), "")}
	}
	selector := &metav1.LabelSelector{MatchLabels: r.Spec.Selector}
	if len(r.Spec.Selector) == 0 {
		selector = nil
	}
	return replicas("ReplicationController", &r.ObjectMeta, r.Spec.Replicas, r.Spec.MinReadySeconds, selector, r.Spec.Template)
}

// ReplicaSet says what is wrong with a ReplicaSet.
func ReplicaSet(r *appsv1.ReplicaSet) field.ErrorList {
	return replicas("ReplicaSet", &r.ObjectMeta, r.Spec.Replicas, r.Spec.MinReadySeconds, r.Spec.Selector, &r.Spec.Template)
}

// ReplicaSetUpdate says what may not change of a ReplicaSet.
func ReplicaSetUpdate(r, old *appsv1.ReplicaSet) field.ErrorList {
	return apivalidation.ValidateImmutableField(r.Spec.Selector, old.Spec.Selector, field.NewPath("spec", "selector"))
}

func replicas(kind string, meta *metav1.ObjectMeta, count *int32, minReady int32, selector *metav1.LabelSelector, t *corev1.PodTemplateSpec) field.ErrorList {
	at := field.NewPath("spec")
	errs := validateMetadata(meta, true, apivalidation.NameIsDNSSubdomain)
	errs = append(errs, validatePolicies(meta.Annotations)...)
	errs = append(errs, validateAtMostOnce(meta.Annotations, &t.Spec)...)
	errs = append(errs, nonNegative(int64(Deref(count)), at.Child("replicas"))...)
	errs = append(errs, nonNegative(int64(minReady), at.Child("minReadySeconds"))...)
	errs = append(errs, validateSelector(selector, t, at, kind)...)
	return append(errs, validateTemplateOf(kind, t, at.Child("template"))...)
}
