package limits

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state/valid"
	"holon/node/internal/lib/quota"
)

// setDefaults gives containers the requests and limits that a range has for them, and names those that got some.
func setDefaults(r *corev1.LimitRange, pod *corev1.PodSpec) (containers []string) {
	for _, item := range r.Spec.Limits {
		for _, list := range [][]corev1.Container{pod.InitContainers, pod.Containers} {
			for i := range list {
				has, requests := &list[i].Resources, maps.Clone(item.DefaultRequest)
				maps.DeleteFunc(requests, func(name corev1.ResourceName, _ quantity) bool { _, limited := has.Limits[name]; return limited }) // that is its request
				if asks, bounded := valid.FillIn(&has.Requests, requests), valid.FillIn(&has.Limits, item.Default); asks || bounded {
					containers = append(containers, list[i].Name)
				}
			}
		}
	}
	return containers
}

// outsideOfPod lists how a pod and its containers break a range.
func outsideOfPod(r *corev1.LimitRange, pod *corev1.PodSpec) (broken []string) {
	for i := range r.Spec.Limits {
		switch item := &r.Spec.Limits[i]; item.Type {
		case corev1.LimitTypePod:
			broken = append(broken, outside(item, quota.Sum(pod, quota.Requests), quota.Sum(pod, quota.Limits))...)
		case corev1.LimitTypeContainer:
			for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
				broken = append(broken, outside(item, quota.Requests(&c.Resources), c.Resources.Limits)...)
			}
		}
	}
	return broken
}

func outsideOfClaim(r *corev1.LimitRange, claim *corev1.PersistentVolumeClaim) (broken []string) {
	for i := range r.Spec.Limits {
		if item, size := &r.Spec.Limits[i], claim.Spec.Resources.Requests; item.Type == corev1.LimitTypePersistentVolumeClaim {
			broken = append(broken, outside(item, size, size)...)
		}
	}
	return broken
}

// outside compares requests and limits with one item. A missing one counts as no request and no limit.
func outside(item *corev1.LimitRangeItem, requests, limits corev1.ResourceList) (broken []string) {
	say := func(format string, name corev1.ResourceName, bound quantity, of corev1.ResourceList) {
		has := "not specified"
		if q, said := of[name]; said {
			has = q.String()
		}
		broken = append(broken, fmt.Sprintf(format, name, item.Type, bound.String(), has))
	}
	for _, name := range slices.Sorted(maps.Keys(item.Min)) {
		if q := requests[name]; q.Cmp(item.Min[name]) < 0 {
			say("minimum %s usage per %s is %s, but request is %s", name, item.Min[name], requests)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(item.Max)) {
		if q, said := limits[name]; !said || q.Cmp(item.Max[name]) > 0 {
			say("maximum %s usage per %s is %s, but limit is %s", name, item.Max[name], limits)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(item.MaxLimitRequestRatio)) {
		ratio, request := item.MaxLimitRequestRatio[name], requests[name]
		if q, said := limits[name]; !said || q.AsApproximateFloat64() > request.AsApproximateFloat64()*ratio.AsApproximateFloat64() {
			say("%s max limit to request ratio per %s is %s, but limit is %s", name, ratio, limits)
		}
	}
	return broken
}
