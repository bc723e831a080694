package valid

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// WarmStandbyAnnotation asks that each pod of a Deployment be prepared on the node that would stand in for it.
const WarmStandbyAnnotation = "holon.dev/warm-standby"

// WarmStandby reports whether a Deployment asks for standbys and can have them. A merge of two valid edits may leave one that cannot.
func WarmStandby(annotations map[string]string, spec *corev1.PodSpec) bool {
	return annotations[WarmStandbyAnnotation] == "true" && againstStandby(annotations, spec) == ""
}

func validateStandby(annotations map[string]string, spec *corev1.PodSpec) field.ErrorList {
	at := field.NewPath("metadata", "annotations").Key(WarmStandbyAnnotation)
	switch text, there := annotations[WarmStandbyAnnotation]; {
	case !there || text == "false":
	case text != "true":
		return field.ErrorList{field.NotSupported(at, text, []string{"true", "false"})}
	case againstStandby(annotations, spec) != "":
		return field.ErrorList{field.Forbidden(at, "not for pods that "+againstStandby(annotations, spec)+"; remove the annotation")}
	}
	return nil
}

// againstStandby names what rules a standby out. It books nothing on its node, and starts there without being placed again.
func againstStandby(annotations map[string]string, spec *corev1.PodSpec) string {
	policy, containers := PolicyOf(true, annotations, nil), slices.Concat(spec.InitContainers, spec.Containers)
	switch {
	case !policy.StandIn || policy.Term > 0:
		return "must not run twice"
	case slices.ContainsFunc(spec.Volumes, func(v corev1.Volume) bool {
		return v.PersistentVolumeClaim != nil || v.Ephemeral != nil || v.NFS != nil
	}):
		return "mount claims or NFS"
	case spec.HostNetwork || slices.ContainsFunc(containers, takesFromHost):
		return "take ports or devices of their host"
	case boundToOthers(spec):
		return "have required affinity, anti-affinity or spread among pods (preferred ones will do)"
	}
	return ""
}

func takesFromHost(c corev1.Container) bool {
	for name := range c.Resources.Limits {
		if ExtendedResource(string(name)) {
			return true
		}
	}
	return slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool { return p.HostPort != 0 })
}

func boundToOthers(spec *corev1.PodSpec) bool {
	a := Deref(spec.Affinity)
	return len(Deref(a.PodAffinity).RequiredDuringSchedulingIgnoredDuringExecution)+len(Deref(a.PodAntiAffinity).RequiredDuringSchedulingIgnoredDuringExecution) > 0 ||
		slices.ContainsFunc(spec.TopologySpreadConstraints, func(c corev1.TopologySpreadConstraint) bool { return c.WhenUnsatisfiable == corev1.DoNotSchedule })
}
