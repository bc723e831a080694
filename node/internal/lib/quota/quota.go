// Package quota is the arithmetic of ResourceQuotas: what an object uses, which quotas count it, and whether it fits.
// The API asks it about the objects that clients create, and the planner about the pods of workloads.
package quota

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"holon/crdt/state"
	"holon/crdt/state/valid"
)

// Add adds some times an amount to a sum; times may be negative.
func Add(sum, amount corev1.ResourceList, times int) {
	for name, q := range amount {
		q = q.DeepCopy()
		q.Mul(int64(times))
		total := sum[name].DeepCopy()
		total.Add(q)
		sum[name] = total
	}
}

func number(n int) resource.Quantity { return *resource.NewQuantity(int64(n), resource.DecimalSI) }

// named are the kinds whose count has a name of its own besides count/RESOURCE.
var named = []string{state.ConfigMaps, state.Secrets, state.Services, state.ReplicationControllers, state.Quotas, state.Claims}

// OfObject is what any object of a resource uses.
func OfObject(resource string) corev1.ResourceList {
	use := corev1.ResourceList{corev1.ResourceName("count/" + resource): number(1)}
	if slices.Contains(named, resource) {
		use[corev1.ResourceName(resource)] = number(1)
	}
	return use
}

// Counted is the resource whose objects use something that a quota limits.
func Counted(name corev1.ResourceName) string {
	switch text := string(name); {
	case strings.HasPrefix(text, "count/"):
		return strings.TrimPrefix(text, "count/")
	case slices.Contains(named, text):
		return text
	case strings.HasPrefix(text, "services."):
		return state.Services
	case name == corev1.ResourceRequestsStorage || strings.Contains(text, classInfix):
		return state.Claims
	}
	return state.Pods
}

// Sum is the most that the containers of a pod ask for, or are limited to, at any time.
func Sum(spec *corev1.PodSpec, of func(*corev1.ResourceRequirements) corev1.ResourceList) corev1.ResourceList {
	lasting, most := corev1.ResourceList{}, corev1.ResourceList{}
	for at, c := range slices.Concat(spec.InitContainers, spec.Containers) {
		beside := lasting.DeepCopy()
		if Add(beside, of(&c.Resources), 1); at >= len(spec.InitContainers) || state.Sidecar(&c) {
			lasting = beside
		}
		for name, q := range beside {
			if q.Cmp(most[name]) >= 0 {
				most[name] = q
			}
		}
	}
	return most
}

// Requests are a container's, with its limits in place of missing ones.
func Requests(r *corev1.ResourceRequirements) corev1.ResourceList {
	requests := r.Requests.DeepCopy()
	valid.FillIn(&requests, r.Limits)
	return requests
}

// Limits are a container's.
func Limits(r *corev1.ResourceRequirements) corev1.ResourceList { return r.Limits }

// OfPod is what a pod uses until it has finished.
func OfPod(spec *corev1.PodSpec) corev1.ResourceList {
	use, requests := OfObject(state.Pods), Sum(spec, Requests)
	use[corev1.ResourcePods] = number(1)
	Add(requests, spec.Overhead, 1)
	for name, q := range requests {
		if use["requests."+name] = q; !state.IsResource(string(name)) {
			use[name] = q
		}
	}
	for name, q := range Sum(spec, Limits) {
		use["limits."+name] = q
	}
	return use
}

// OfService is what a Service uses.
func OfService(s *corev1.Service) corev1.ResourceList {
	use, balancer := OfObject(state.Services), s.Spec.Type == corev1.ServiceTypeLoadBalancer
	if balancer {
		use[corev1.ResourceServicesLoadBalancers] = number(1)
	}
	if allocates := s.Spec.AllocateLoadBalancerNodePorts; s.Spec.Type == corev1.ServiceTypeNodePort || balancer && (allocates == nil || *allocates) {
		use[corev1.ResourceServicesNodePorts] = number(len(s.Spec.Ports))
	}
	return use
}

const classInfix = ".storageclass.storage.k8s.io/"

// OfClaim is what a PersistentVolumeClaim uses.
func OfClaim(c *corev1.PersistentVolumeClaim) corev1.ResourceList {
	use := OfObject(state.Claims)
	use[corev1.ResourceRequestsStorage] = *c.Spec.Resources.Requests.Storage()
	if class := corev1.ResourceName(valid.Deref(c.Spec.StorageClassName)); class != "" {
		for _, name := range []corev1.ResourceName{corev1.ResourceRequestsStorage, corev1.ResourcePersistentVolumeClaims} {
			use[class+classInfix+name] = use[name]
		}
	}
	return use
}

// Covers reports whether a quota counts a pod. For other objects pod is nil: only quotas without scopes count those.
func Covers(q *corev1.ResourceQuotaSpec, pod *corev1.PodSpec) bool {
	terms := slices.Clone(valid.Deref(q.ScopeSelector).MatchExpressions)
	for _, scope := range q.Scopes {
		terms = append(terms, corev1.ScopedResourceSelectorRequirement{ScopeName: scope, Operator: corev1.ScopeSelectorOpExists})
	}
	return !slices.ContainsFunc(terms, func(t corev1.ScopedResourceSelectorRequirement) bool { return pod == nil || !matches(t, pod) })
}

func matches(t corev1.ScopedResourceSelectorRequirement, pod *corev1.PodSpec) bool {
	switch t.ScopeName {
	case corev1.ResourceQuotaScopeTerminating, corev1.ResourceQuotaScopeNotTerminating:
		return (pod.ActiveDeadlineSeconds != nil) == (t.ScopeName == corev1.ResourceQuotaScopeTerminating)
	case corev1.ResourceQuotaScopeBestEffort, corev1.ResourceQuotaScopeNotBestEffort:
		return (state.QOSClass(pod) == corev1.PodQOSBestEffort) == (t.ScopeName == corev1.ResourceQuotaScopeBestEffort)
	}
	if t.Operator == corev1.ScopeSelectorOpIn || t.Operator == corev1.ScopeSelectorOpNotIn {
		return slices.Contains(t.Values, pod.PriorityClassName) == (t.Operator == corev1.ScopeSelectorOpIn)
	}
	return (pod.PriorityClassName != "") == (t.Operator == corev1.ScopeSelectorOpExists)
}

// Unstated refuses a pod with a container that does not say how much it takes of the processor or memory that a quota limits.
func Unstated(name string, hard corev1.ResourceList, pod *corev1.PodSpec) string {
	var missing []string
	for _, limited := range slices.Sorted(maps.Keys(hard)) {
		of, what := Requests, strings.TrimPrefix(string(limited), "requests.")
		if rest, is := strings.CutPrefix(what, "limits."); is {
			of, what = Limits, rest
		}
		for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
			if _, says := of(&c.Resources)[corev1.ResourceName(what)]; !says && (what == "cpu" || what == "memory") {
				missing = append(missing, fmt.Sprintf("%s for: %s", limited, c.Name))
			}
		}
	}
	if len(missing) == 0 {
		return ""
	}
	return fmt.Sprintf("failed quota: %s: must specify %s", name, strings.Join(missing, "; "))
}

// Exceeded says, in Kubernetes' words, why some more does not fit; empty if it does.
func Exceeded(name string, hard, used, more corev1.ResourceList) string {
	var requested, taken, limited []string
	for _, what := range slices.Sorted(maps.Keys(hard)) {
		asked, has, limit := more[what], used[what], hard[what]
		sum := has.DeepCopy()
		if sum.Add(asked); asked.Sign() > 0 && sum.Cmp(limit) > 0 {
			say := func(list []string, q resource.Quantity) []string { return append(list, string(what)+"="+q.String()) }
			requested, taken, limited = say(requested, asked), say(taken, has), say(limited, limit)
		}
	}
	if len(requested) == 0 {
		return ""
	}
	return fmt.Sprintf("exceeded quota: %s, requested: %s, used: %s, limited: %s",
		name, strings.Join(requested, ","), strings.Join(taken, ","), strings.Join(limited, ","))
}
