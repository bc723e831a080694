package valid

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// EphemeralMax bounds the ephemeral containers of a pod. None is ever removed.
const EphemeralMax = 32

// PodCreate refuses what only holon may set on a pod.
func PodCreate(p *corev1.Pod) field.ErrorList {
	if len(p.Spec.EphemeralContainers) > 0 {
		return field.ErrorList{field.Forbidden(field.NewPath("spec", "ephemeralContainers"), "cannot be set on create; use kubectl debug on the running pod")}
	}
	return foreignWorkloads(p, nil)
}

// foreignWorkloads refuses a controller that derives its pods, unless it is the pod's own.
func foreignWorkloads(p *corev1.Pod, own *metav1.OwnerReference) field.ErrorList {
	for i := range p.OwnerReferences {
		if owner := &p.OwnerReferences[i]; Derives(owner) && (own == nil || owner.UID != own.UID) {
			return field.ErrorList{field.Forbidden(field.NewPath("metadata", "ownerReferences"),
				fmt.Sprintf("a %s owns only the pods that holon derives from it, or that it adopts by their labels; name another owner, or none", owner.Kind))}
		}
	}
	return nil
}

// DerivesPods reports whether the pods that name a controller of some kind are holon's own work, and not stored.
func DerivesPods(apiVersion, kind string) bool {
	return slices.Contains([]string{
		"apps/v1 ReplicaSet", "apps/v1 StatefulSet", "apps/v1 DaemonSet", "batch/v1 Job", "v1 ReplicationController",
	}, apiVersion+" "+kind)
}

// Derives reports whether an owner is the workload that a pod is derived from.
func Derives(owner *metav1.OwnerReference) bool {
	return Deref(owner.Controller) && DerivesPods(owner.APIVersion, owner.Kind)
}

// workloadOf is the kind that people write where a pod is owned by one.
func workloadOf(kind string) string {
	if kind == "ReplicaSet" {
		return "Deployment"
	}
	return kind
}

// PodUpdate says what an update of the pod itself may not change. The spec of a derived pod is its workload's.
func PodUpdate(p, old *corev1.Pod) field.ErrorList {
	owner := metav1.GetControllerOf(old)
	if owner != nil && !Derives(owner) {
		owner = nil
	}
	errs := foreignWorkloads(p, owner)
	if owner != nil && !equality.Semantic.DeepEqual(p.Finalizers, old.Finalizers) {
		errs = append(errs, field.Forbidden(field.NewPath("metadata", "finalizers"), "a pod that holon derives from a workload has none"))
	}
	was := old.DeepCopy()
	DefaultPod(was) // later versions of holon may fill in more
	same := &was.Spec
	same.Priority = p.Spec.Priority // follows from the class
	why := "pod updates may not change fields other than `spec.containers[*].image`, `spec.initContainers[*].image`, " +
		"`spec.activeDeadlineSeconds` (only to a shorter one) and `spec.tolerations` (only by additions)"
	if owner != nil {
		why = fmt.Sprintf("this pod is derived from %s %s: change its %s", owner.Kind, owner.Name, workloadOf(owner.Kind))
	} else {
		takeMutable(same, &p.Spec)
	}
	if !equality.Semantic.DeepEqual(*same, p.Spec) {
		errs = append(errs, field.Forbidden(field.NewPath("spec"), why))
	}
	return errs
}

// takeMutable copies into a spec the changes that Kubernetes allows on a pod that exists.
func takeMutable(spec, next *corev1.PodSpec) {
	if before, now := allContainers(spec), allContainers(next); len(before) == len(now) {
		for i := range before {
			before[i].Image = now[i].Image
		}
	}
	if was, is := spec.ActiveDeadlineSeconds, next.ActiveDeadlineSeconds; is != nil && (was == nil || *is < *was) {
		spec.ActiveDeadlineSeconds = is
	}
	if !slices.ContainsFunc(spec.Tolerations, func(was corev1.Toleration) bool {
		return !slices.ContainsFunc(next.Tolerations, func(is corev1.Toleration) bool { return was.MatchToleration(&is) })
	}) {
		spec.Tolerations = next.Tolerations
	}
}

// PodResize says what is wrong with new resources, given whether they keep the pod's class of service.
func PodResize(p, old *corev1.Pod, sameClass bool) (errs field.ErrorList) {
	if !sameClass {
		errs = append(errs, field.Forbidden(field.NewPath("spec"), "Pod QOS Class may not change as a result of resizing"))
	}
	before := allContainers(&old.Spec)
	for i, c := range allContainers(&p.Spec) {
		at, was := field.NewPath("spec", "containers").Key(c.Name).Child("resources"), before[i]
		if i < len(p.Spec.InitContainers) && c.RestartPolicy == nil && !equality.Semantic.DeepEqual(c.Resources, was.Resources) {
			errs = append(errs, field.Forbidden(at, "resources for non-sidecar init containers are immutable"))
		}
		errs = append(errs, resized(c.Resources.Requests, was.Resources.Requests, at.Child("requests"))...)
		errs = append(errs, resized(c.Resources.Limits, was.Resources.Limits, at.Child("limits"))...)
	}
	return errs
}

func resized(is, was corev1.ResourceList, at *field.Path) (errs field.ErrorList) {
	is, was = is.DeepCopy(), was.DeepCopy()
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		_, had := was[name]
		if _, has := is[name]; had && !has {
			errs = append(errs, field.Forbidden(at.Key(string(name)), "cannot be removed from a running pod"))
		}
		delete(is, name)
		delete(was, name)
	}
	if !equality.Semantic.DeepEqual(is, was) {
		errs = append(errs, field.Forbidden(at, "only cpu and memory resources are mutable"))
	}
	return errs
}

// PodDebug says what is wrong with a new list of ephemeral containers.
func PodDebug(p, old *corev1.Pod) field.ErrorList {
	for _, was := range old.Spec.EphemeralContainers {
		if !slices.ContainsFunc(p.Spec.EphemeralContainers, func(is corev1.EphemeralContainer) bool { return equality.Semantic.DeepEqual(is, was) }) {
			return field.ErrorList{field.Forbidden(field.NewPath("spec", "ephemeralContainers"), fmt.Sprintf("%s may not be changed or removed", was.Name))}
		}
	}
	return nil
}

// validateEphemeral checks what is special about ephemeral containers. v has seen the others.
func validateEphemeral(s *corev1.PodSpec, v *containerValidator, at *field.Path) (errs field.ErrorList) {
	if len(s.EphemeralContainers) > EphemeralMax {
		return field.ErrorList{field.TooMany(at, len(s.EphemeralContainers), EphemeralMax)}
	}
	var plain []corev1.Container
	for i, e := range s.EphemeralContainers {
		plain = append(plain, corev1.Container(e.EphemeralContainerCommon))
		if target := e.TargetContainerName; target != "" && !slices.ContainsFunc(allContainers(s), func(c *corev1.Container) bool { return c.Name == target }) {
			errs = append(errs, field.NotFound(at.Index(i).Child("targetContainerName"), target))
		}
		if len(e.Ports)+len(e.Resources.Limits)+len(e.Resources.Requests)+len(e.ResizePolicy) > 0 || e.Lifecycle != nil ||
			e.LivenessProbe != nil || e.ReadinessProbe != nil || e.StartupProbe != nil {
			errs = append(errs, field.Forbidden(at.Index(i), "an ephemeral container has no ports, resources, probes or hooks"))
		}
	}
	if len(plain) == 0 {
		return nil
	}
	return append(errs, v.mains(plain, at)...)
}
