package kinds

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state/valid"
)

// AdvisePodSpec names the fields of pods whose effect depends on another field that does
// not go with them.
func AdvisePodSpec(obj runtime.Object) (advice []string) {
	spec := podSpecOf(obj)
	if spec == nil {
		return nil
	}
	if spec.DNSConfig != nil && spec.DNSPolicy == corev1.DNSDefault {
		advice = append(advice, "spec.dnsConfig: not applied with dnsPolicy Default: the pod uses the resolver of its node")
	}
	if old := spec.DeprecatedServiceAccount; old != "" && spec.ServiceAccountName != "" && old != spec.ServiceAccountName {
		advice = append(advice, "spec.serviceAccount: has no effect beside serviceAccountName")
	}
	return advice
}

// podSpecOf is the spec of a pod, or of the pods of a workload; nil for others.
func podSpecOf(obj runtime.Object) *corev1.PodSpec {
	if p, ok := obj.(*corev1.Pod); ok {
		return &p.Spec
	}
	if t := valid.TemplateOf(obj); t != nil {
		return &t.Spec
	}
	return nil
}
