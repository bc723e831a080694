// Package podsecurity holds pods to the Pod Security Standards that the labels of their namespace ask for. Kubernetes' own library
// judges the spec. What holon's annotations add to a pod is judged here, by the field that would give the same power.
package podsecurity

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	psa "k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
)

// EnforceLabel is the label of a Namespace whose level is enforced.
const EnforceLabel = psa.EnforceLevelLabel

// Level is one of the standards in one version.
type Level = psa.LevelVersion

// Policy is the levels of a namespace.
type Policy = psa.Policy

var open = Level{Level: psa.LevelPrivileged, Version: psa.LatestVersion()}

// PolicyOf reads the labels of a Namespace. As in Kubernetes, a level to enforce that cannot be read is the strictest.
func PolicyOf(labels map[string]string) (Policy, field.ErrorList) {
	return psa.PolicyToEvaluate(labels, Policy{Enforce: open, Audit: open, Warn: open})
}

// In is the policy of a namespace.
func In(now *cache.State, namespace string) Policy {
	labels := map[string]string{}
	if o := now.Find(cache.Key{Resource: state.Namespaces, Name: namespace}); o != nil {
		for key, value := range cache.MetaMap(o.Value(), "labels") {
			labels[key], _ = value.(string)
		}
	}
	p, _ := PolicyOf(labels)
	return p
}

// Open reports whether a level allows everything.
func Open(level Level) bool { return level.Level == psa.LevelPrivileged }

var evaluator = sync.OnceValue(func() policy.Evaluator {
	e, err := policy.NewEvaluator(policy.DefaultChecks(), nil)
	if err != nil {
		panic(fmt.Sprintf("podsecurity: the library's own checks are not valid: %v", err))
	}
	return e
})

// Violation says in Kubernetes' words how a pod breaks a level. It is empty if it does not.
func Violation(level Level, meta *metav1.ObjectMeta, spec *corev1.PodSpec) string {
	if Open(level) {
		return ""
	}
	judged := *spec
	judged.SecurityContext = withSysctls(meta.Annotations, spec)
	results := slices.Concat(evaluator().EvaluatePod(level, meta, &judged), judgeAnnotations(level, meta.Annotations, spec))
	if all := policy.AggregateCheckResults(results); !all.Allowed {
		return fmt.Sprintf("PodSecurity %q: %s", level.String(), all.ForbiddenDetail())
	}
	return ""
}

// withSysctls gives the pod's security context with the kernel parameters of its annotation, so that the library knows of them.
func withSysctls(notes valid.Extras, spec *corev1.PodSpec) *corev1.PodSecurityContext {
	if notes[valid.SysctlsAnnotation] == "" {
		return spec.SecurityContext
	}
	sysctls, context := notes.Sysctls(spec), valid.Deref(spec.SecurityContext)
	context.Sysctls = nil
	for _, name := range slices.Sorted(maps.Keys(sysctls)) {
		context.Sysctls = append(context.Sysctls, corev1.Sysctl{Name: name, Value: sysctls[name]})
	}
	return &context
}

// privilegedLimits are the resource limits that give a process more than an ordinary one has: priority over the host's own, or memory
// that cannot be swapped. Raising them otherwise takes CAP_SYS_RESOURCE, which the baseline does not allow.
var privilegedLimits = []string{"memlock", "msgqueue", "nice", "rtprio"}

func judgeAnnotations(level Level, notes valid.Extras, spec *corev1.PodSpec) (results []policy.CheckResult) {
	forbid := func(annotation, format string, args ...any) {
		results = append(results, policy.CheckResult{ForbiddenReason: "annotation " + annotation, ForbiddenDetail: fmt.Sprintf(format, args...)})
	}
	for _, name := range slices.Sorted(maps.Keys(notes)) {
		if name == valid.DevicesAnnotation || strings.HasPrefix(name, valid.DevicesAnnotation+".") || name == valid.MountOptionsAnnotation {
			forbid(name, "the pod must not choose devices or mount options of its node")
		}
	}
	for _, c := range state.Containers(spec) {
		limits := notes.Ulimits(c.Name)
		for _, name := range privilegedLimits {
			if limits[name].Hard > 0 {
				forbid(valid.UlimitsAnnotation, "container %q must not raise %s", c.Name, name)
			}
		}
		if user := notes.User(c.Name); user != "" && !MayRunAs(level, user) {
			forbid(valid.UserAnnotation, "container %q must name its user by a number other than 0", c.Name)
		}
	}
	return results
}

// MayRunAs reports whether a level lets a process be started as USER[:GROUP]. Any name may be root's in the image.
func MayRunAs(level Level, user string) bool {
	name, _, _ := strings.Cut(user, ":")
	uid, err := strconv.ParseUint(name, 10, 31)
	return level.Level != psa.LevelRestricted || err == nil && uid != 0
}

// Matters reports whether an update of a pod changes what runs. Others are allowed, so that a pod from before the label can
// still be labelled, resized and released from its finalizers.
func Matters(pod, old *corev1.Pod) bool {
	judged := func(p *corev1.Pod) map[string]string {
		all := maps.Clone(p.Annotations)
		maps.DeleteFunc(all, func(name, _ string) bool { return !valid.IsExtra(name) })
		return all
	}
	sameImage := func(a, b corev1.Container) bool { return a.Image == b.Image }
	return !maps.Equal(judged(pod), judged(old)) || !slices.EqualFunc(state.Containers(&pod.Spec), state.Containers(&old.Spec), sameImage)
}
