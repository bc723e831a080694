package podsecurity

import (
	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
)

// Violator is a pod that breaks the level which its namespace enforces.
type Violator struct {
	Pod       cache.Key
	Violation string
}

// Survey finds the pods that break a level, because they are older than the label or came with a merge. It judges a pod again
// only when that or the level has changed. The zero value is ready for use.
type Survey struct{ judged map[cache.Key]judgement }

type judgement struct {
	rv        uint64
	level     Level
	violation string
}

// All lists those of the cluster.
func (s *Survey) All(now *cache.State) (found []Violator) {
	next := map[cache.Key]judgement{}
	for _, namespace := range now.List(state.Namespaces, "") {
		if cache.MetaMap(namespace.Value(), "labels")[EnforceLabel] != nil {
			found = append(found, s.in(now, namespace.Name, In(now, namespace.Name).Enforce, next)...)
		}
	}
	s.judged = next
	return found
}

// Violators lists those of one namespace, as if it enforced a level.
func Violators(now *cache.State, namespace string, level Level) []Violator {
	return new(Survey).in(now, namespace, level, map[cache.Key]judgement{})
}

func (s *Survey) in(now *cache.State, namespace string, level Level, next map[cache.Key]judgement) (found []Violator) {
	if Open(level) {
		return nil
	}
	for _, o := range now.List(state.Pods, namespace) {
		j := s.judged[o.Key]
		if j.rv != o.RV || j.level != level {
			j = judgement{rv: o.RV, level: level}
			var pod corev1.Pod
			if state.Convert(o.Value(), &pod) == nil && pod.Status.Phase != corev1.PodSucceeded && pod.Status.Phase != corev1.PodFailed {
				j.violation = Violation(level, &pod.ObjectMeta, &pod.Spec)
			}
		}
		if next[o.Key] = j; j.violation != "" {
			found = append(found, Violator{o.Key, j.violation})
		}
	}
	return found
}
