package admission

import (
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"holon/crdt/state"
	"holon/node/api/rbac"
)

// TemplateOf is the template of a workload or a CronJob; nil for any other object.
func TemplateOf(obj runtime.Object) *corev1.PodTemplateSpec {
	switch o := obj.(type) {
	case *appsv1.Deployment:
		return &o.Spec.Template
	case *appsv1.ReplicaSet:
		return &o.Spec.Template
	case *appsv1.StatefulSet:
		return &o.Spec.Template
	case *appsv1.DaemonSet:
		return &o.Spec.Template
	case *corev1.ReplicationController:
		return o.Spec.Template
	case *batchv1.Job:
		return &o.Spec.Template
	case *batchv1.CronJob:
		return &o.Spec.JobTemplate.Spec.Template
	}
	return nil
}

// Sample is the Pod that Kubernetes' controller would create for a workload. It stands for all of them in admission.
type Sample struct {
	Pod *corev1.Pod
	By  rbac.User // the controller's account

	written *corev1.PodTemplateSpec
	labels  map[string]string // that the controller adds
	claims  []string          // the volumes that it adds
}

// SampleOf makes the sample of an object that has a TemplateOf.
func SampleOf(obj runtime.Object) *Sample {
	meta, template := obj.(metav1.Object), TemplateOf(obj)
	s := &Sample{Pod: &corev1.Pod{Spec: *template.Spec.DeepCopy()}, written: template}
	owner := metav1.OwnerReference{APIVersion: "apps/v1", Name: meta.GetName(), UID: meta.GetUID(), Controller: new(true), BlockOwnerDeletion: new(true)}
	var controller string
	switch o, hash := obj, state.RevisionHash(template); o := o.(type) {
	case *appsv1.Deployment:
		owner.Kind, owner.Name, controller = "ReplicaSet", o.Name+"-"+hash, "replicaset"
		s.labels = map[string]string{state.TemplateHashLabel: hash}
	case *appsv1.ReplicaSet:
		owner.Kind, controller = "ReplicaSet", "replicaset"
	case *appsv1.StatefulSet:
		owner.Kind, controller, s.labels = "StatefulSet", "statefulset", map[string]string{state.RevisionLabel: o.Name + "-" + hash}
		s.addClaims(o)
	case *appsv1.DaemonSet:
		owner.Kind, controller, s.labels = "DaemonSet", "daemon-set", map[string]string{state.RevisionLabel: hash}
	case *corev1.ReplicationController:
		owner.APIVersion, owner.Kind, controller = "v1", "ReplicationController", "replication"
	default:
		owner.APIVersion, owner.Kind, controller = "batch/v1", "Job", "job"
		s.labels = map[string]string{batchv1.JobNameLabel: owner.Name, "job-name": owner.Name}
	}
	if owner.UID == "" { // it is not stored yet
		owner.UID = types.UID(state.DerivedUID("sample", owner.Name).String())
	}
	s.Pod.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}
	s.Pod.ObjectMeta = metav1.ObjectMeta{
		GenerateName: owner.Name + "-", Namespace: meta.GetNamespace(), OwnerReferences: []metav1.OwnerReference{owner},
		Labels: map[string]string{}, Annotations: maps.Clone(template.Annotations),
	}
	maps.Copy(s.Pod.Labels, s.labels)
	if maps.Copy(s.Pod.Labels, template.Labels); s.Pod.Spec.ServiceAccountName == "" {
		s.Pod.Spec.ServiceAccountName = defaultAccount
	}
	s.By = rbac.User{
		Name:   rbac.AccountPrefix + metav1.NamespaceSystem + ":" + controller + "-controller",
		Groups: []string{"system:serviceaccounts", "system:serviceaccounts:" + metav1.NamespaceSystem, "system:authenticated"},
	}
	return s
}

const defaultAccount = "default"

func (s *Sample) addClaims(set *appsv1.StatefulSet) {
	for i := range set.Spec.VolumeClaimTemplates {
		name := set.Spec.VolumeClaimTemplates[i].Name
		source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: name + "-" + state.SetPodName(set.Name, 0)}}
		others := slices.DeleteFunc(s.Pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == name })
		s.Pod.Spec.Volumes, s.claims = append(others, corev1.Volume{Name: name, VolumeSource: source}), append(s.claims, name)
	}
}

// Template takes out of a pod, which webhooks have made of the sample, what differs from one pod of the workload to the next.
func (s *Sample) Template(pod *corev1.Pod) *corev1.PodTemplateSpec {
	t := &corev1.PodTemplateSpec{ObjectMeta: *s.written.ObjectMeta.DeepCopy(), Spec: *pod.Spec.DeepCopy()}
	t.Labels, t.Annotations = maps.Clone(pod.Labels), maps.Clone(pod.Annotations)
	maps.DeleteFunc(t.Labels, func(key, _ string) bool {
		_, own := s.written.Labels[key]
		return s.labels[key] != "" && !own
	})
	t.Spec.Volumes = slices.DeleteFunc(t.Spec.Volumes, func(v corev1.Volume) bool { return slices.Contains(s.claims, v.Name) })
	return t
}
