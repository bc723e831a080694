package valid

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Warnings is what Kubernetes 1.35 warns of in pods and pod templates that it accepts, in its
// words, as far as it is true here. What holon alone does not honour is said by the tables of
// node/api.
func Warnings(obj any) []string {
	t, in, name := TemplateOf(obj), field.NewPath("spec", "template"), "" // sets say nothing of theirs
	var own []string
	switch o := obj.(type) {
	case *corev1.Pod:
		return append(nameWarning(o.Name, "the Pod's hostname"), podWarnings(&o.ObjectMeta, &o.Spec, nil)...)
	case *appsv1.Deployment:
		name = o.Name
	case *batchv1.Job:
		t, name, own = &o.Spec.Template, o.Name, retriesWarning(&o.Spec, in.Root())
	case *batchv1.CronJob:
		t, in, name = &o.Spec.JobTemplate.Spec.Template, field.NewPath("spec", "jobTemplate", "spec", "template"), o.Name
		own = retriesWarning(&o.Spec.JobTemplate.Spec, field.NewPath("spec", "jobTemplate", "spec"))
	}
	if t == nil {
		return nil
	}
	return slices.Concat(nameWarning(name, "Pod names and hostnames"), podWarnings(&t.ObjectMeta, &t.Spec, in), own)
}

// retriesWarning is for whoever has asked for no limit, which DefaultJob has turned into the highest one.
func retriesWarning(spec *batchv1.JobSpec, at *field.Path) []string {
	if Deref(spec.BackoffLimit) != JobRetriesMax || spec.BackoffLimitPerIndex != nil {
		return nil
	}
	return []string{fmt.Sprintf("%s: the Job fails after %d failed pods, the most that holon keeps", at.Child("backoffLimit"), JobRetriesMax)}
}

func nameWarning(name, use string) []string {
	wrong := validation.IsDNS1123Label(name)
	if name == "" || len(wrong) == 0 { // with generateName it has none yet
		return nil
	}
	return []string{fmt.Sprintf("metadata.name: this is used in %s, which can result in surprising behavior; a DNS label is recommended: %v", use, wrong)}
}

// warner collects what is said of one pod. Its path is nil for a Pod.
type warner struct{ said []string }

func (w *warner) add(at *field.Path, format string, args ...any) {
	w.said = append(w.said, at.String()+": "+fmt.Sprintf(format, args...))
}

func podWarnings(meta *metav1.ObjectMeta, s *corev1.PodSpec, in *field.Path) []string {
	w, at := &warner{}, in.Child("spec")
	w.nodeLabels(s, at)
	w.annotations(meta.Annotations, s, in.Child("metadata", "annotations"))
	for i := range s.Volumes {
		w.overlaps(&s.Volumes[i])
	}
	var ips, names []string
	for _, a := range s.HostAliases {
		ips = append(ips, a.IP)
	}
	for i, r := range s.ImagePullSecrets {
		if names = append(names, r.Name); r.Name == "" {
			w.add(at.Child("imagePullSecrets").Index(i).Child("name"), "invalid empty name %q", "")
		}
	}
	w.duplicates(at.Child("hostAliases"), "ip", ips)
	w.duplicates(at.Child("imagePullSecrets"), "name", names)
	w.bytes(s.Overhead, at.Child("overhead"))
	eachContainer(s, at, func(c *corev1.Container, at *field.Path) {
		w.bytes(c.Resources.Limits, at.Child("resources", "limits"))
		w.bytes(c.Resources.Requests, at.Child("resources", "requests"))
		w.hidden(c.Env, at.Child("env"))
	})
	w.ports(s, at)
	w.selectors(s, at)
	w.addresses(s, at)
	return w.said
}

func eachContainer(s *corev1.PodSpec, at *field.Path, do func(c *corev1.Container, at *field.Path)) {
	for i := range s.InitContainers {
		do(&s.InitContainers[i], at.Child("initContainers").Index(i))
	}
	for i := range s.Containers {
		do(&s.Containers[i], at.Child("containers").Index(i))
	}
}

// oldNodeLabels are those that nodes have, or had, under another name.
var oldNodeLabels = map[string]string{
	corev1.LabelFailureDomainBetaZone:               `deprecated since v1.17; use "topology.kubernetes.io/zone" instead`,
	corev1.LabelFailureDomainBetaRegion:             `deprecated since v1.17; use "topology.kubernetes.io/region" instead`,
	corev1.LabelInstanceType:                        `deprecated since v1.17; use "node.kubernetes.io/instance-type" instead`,
	"beta.kubernetes.io/os":                         `deprecated since v1.14; use "kubernetes.io/os" instead`,
	"beta.kubernetes.io/arch":                       `deprecated since v1.14; use "kubernetes.io/arch" instead`,
	"node-role.kubernetes.io/master":                `use "node-role.kubernetes.io/control-plane" instead`,
	"scheduler.alpha.kubernetes.io/preferAvoidPods": "deprecated since v1.22; use Taints and Tolerations instead",
	"app.kubernetes.io/created-by":                  "deprecated since v1.9",
}

func (w *warner) nodeLabels(s *corev1.PodSpec, at *field.Path) {
	for _, label := range slices.Sorted(maps.Keys(s.NodeSelector)) {
		if why := oldNodeLabels[label]; why != "" {
			w.add(at.Child("nodeSelector").Key(label), "%s", why)
		}
	}
	old := func(label string, at *field.Path) {
		if why := oldNodeLabels[label]; why != "" {
			w.add(at, "%s is %s", label, why)
		}
	}
	if a := s.Affinity; a != nil && a.NodeAffinity != nil {
		at := at.Child("affinity", "nodeAffinity")
		if r := a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution; r != nil {
			for i, term := range r.NodeSelectorTerms {
				for j, e := range term.MatchExpressions {
					old(e.Key, at.Child("requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms").Index(i).Child("matchExpressions").Index(j).Child("key"))
				}
			}
		}
		for i, term := range a.NodeAffinity.PreferredDuringSchedulingIgnoredDuringExecution {
			for j, e := range term.Preference.MatchExpressions {
				at := at.Child("preferredDuringSchedulingIgnoredDuringExecution").Index(i).Child("preference", "matchExpressions").Index(j)
				old(e.Key, at.Child("key"))
				for k, value := range e.Values {
					for _, wrong := range validation.IsValidLabelValue(value) {
						w.add(at.Child("values").Index(k), "%s is invalid, %s", value, wrong)
					}
				}
			}
		}
	}
	for i, c := range s.TopologySpreadConstraints {
		old(c.TopologyKey, at.Child("topologySpreadConstraints").Index(i).Child("topologyKey"))
	}
}

// annotations are of those that a field has taken the place of. AppArmor's field is not
// honoured here either.
func (w *warner) annotations(notes map[string]string, s *corev1.PodSpec, at *field.Path) {
	const seccomp = `non-functional in v1.27+; use the "seccompProfile" field instead`
	old := map[string]string{
		"scheduler.alpha.kubernetes.io/critical-pod":  `non-functional in v1.16+; use the "priorityClassName" field instead`,
		"security.alpha.kubernetes.io/sysctls":        `non-functional in v1.11+; use the "sysctls" field instead`,
		"security.alpha.kubernetes.io/unsafe-sysctls": `non-functional in v1.11+; use the "sysctls" field instead`,
		corev1.SeccompPodAnnotationKey:                seccomp,
	}
	if s.SecurityContext != nil && s.SecurityContext.SeccompProfile != nil {
		delete(old, corev1.SeccompPodAnnotationKey)
	}
	eachContainer(s, nil, func(c *corev1.Container, _ *field.Path) {
		if c.SecurityContext == nil || c.SecurityContext.SeccompProfile == nil {
			old[corev1.SeccompContainerAnnotationKeyPrefix+c.Name] = seccomp
		}
		old[corev1.DeprecatedAppArmorBetaContainerAnnotationKeyPrefix+c.Name] = "not supported: the container gets the default profile of its runtime"
	})
	for _, name := range slices.Sorted(maps.Keys(notes)) {
		if why := old[name]; why != "" {
			w.add(at.Key(name), "%s", why)
		}
	}
}

// duplicates are of elements whose keys an earlier one has.
func (w *warner) duplicates(at *field.Path, name string, keys []string) {
	for i, key := range keys {
		if slices.Contains(keys[:i], key) {
			w.add(at.Index(i).Child(name), "duplicate %s %q", name, key)
		}
	}
}

// bytes are of amounts of which a part is less than one, as in memory: 400m.
func (w *warner) bytes(list corev1.ResourceList, at *field.Path) {
	for _, name := range []corev1.ResourceName{corev1.ResourceMemory, corev1.ResourceEphemeralStorage} {
		if q, ok := list[name]; ok && q.MilliValue()%1000 != 0 {
			w.add(at.Key(string(name)), "fractional byte value %q is invalid, must be an integer", q.String())
		}
	}
}

// hidden are variables that take the place of an earlier one without using its value.
func (w *warner) hidden(env []corev1.EnvVar, at *field.Path) {
	seen := map[string]bool{}
	for i, e := range env {
		ref := "$(" + e.Name + ")"
		if seen[e.Name] && (e.ValueFrom != nil || e.Value == ref || !strings.Contains(e.Value, ref)) {
			w.add(at.Index(i), "hides previous definition of %q, which may be dropped when using apply", e.Name)
		}
		seen[e.Name] = true
	}
}

// selectors are of those that are left out, which match nothing.
func (w *warner) selectors(s *corev1.PodSpec, at *field.Path) {
	check := func(selector *metav1.LabelSelector, at *field.Path) {
		if selector == nil {
			w.add(at.Child("labelSelector"), "a null labelSelector results in matching no pod")
		}
	}
	for i, c := range s.TopologySpreadConstraints {
		check(c.LabelSelector, at.Child("topologySpreadConstraints").Index(i))
	}
	if s.Affinity == nil {
		return
	}
	all := func(required []corev1.PodAffinityTerm, preferred []corev1.WeightedPodAffinityTerm, at *field.Path) {
		for i, t := range required {
			check(t.LabelSelector, at.Child("requiredDuringSchedulingIgnoredDuringExecution").Index(i))
		}
		for i, t := range preferred {
			check(t.PodAffinityTerm.LabelSelector, at.Child("preferredDuringSchedulingIgnoredDuringExecution").Index(i).Child("podAffinityTerm"))
		}
	}
	if a := s.Affinity.PodAffinity; a != nil {
		all(a.RequiredDuringSchedulingIgnoredDuringExecution, a.PreferredDuringSchedulingIgnoredDuringExecution, at.Child("affinity", "podAffinity"))
	}
	if a := s.Affinity.PodAntiAffinity; a != nil {
		all(a.RequiredDuringSchedulingIgnoredDuringExecution, a.PreferredDuringSchedulingIgnoredDuringExecution, at.Child("affinity", "podAntiAffinity"))
	}
}

func (w *warner) addresses(s *corev1.PodSpec, at *field.Path) {
	if s.DNSConfig != nil {
		for i, ip := range s.DNSConfig.Nameservers {
			w.said = append(w.said, validation.GetWarningsForIP(at.Child("dnsConfig", "nameservers").Index(i), ip)...)
		}
	}
	for i, a := range s.HostAliases {
		w.said = append(w.said, validation.GetWarningsForIP(at.Child("hostAliases").Index(i).Child("ip"), a.IP)...)
	}
}
