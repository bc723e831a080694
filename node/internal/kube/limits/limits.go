// Package limits holds what clients write to the LimitRanges, RuntimeClasses and ResourceQuotas that this node knows, and
// shows how much of each quota is used.
//
// The pods of workloads are derived and pass no API. So a range and a class are applied to the template when that is written,
// and the planner keeps the number of pods within the quotas.
package limits

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
	"holon/node/api/kinds"
)

type quantity = resource.Quantity

// Complete adds to a new pod, or to a changed template, what its namespace and its class ask for. It returns what the author of
// a template should know about that, and fails if the object breaks a range. old is nil for a new object.
func Complete(now *cache.State, namespace string, obj, old runtime.Object) (told []string, err error) {
	ranges := decoded[corev1.LimitRange](now.List(state.LimitRanges, namespace))
	var broken []string
	if claim, is := obj.(*corev1.PersistentVolumeClaim); is {
		if was, _ := old.(*corev1.PersistentVolumeClaim); was == nil || !equality.Semantic.DeepEqual(was.Spec.Resources, claim.Spec.Resources) {
			for _, r := range ranges {
				broken = append(broken, outsideOfClaim(r, claim)...)
			}
		}
		return nil, joined(broken)
	}
	pod, was := kinds.PodSpecOf(obj), kinds.PodSpecOf(old)
	_, isPod := obj.(*corev1.Pod)
	if pod == nil || was != nil && (equality.Semantic.DeepEqual(pod, was) || isPod && slices.Equal(state.Sizes(pod), state.Sizes(was))) {
		return nil, nil // so a new range restarts nothing, and hinders no scaling
	}
	for _, r := range ranges {
		if isPod && was != nil {
			break
		}
		if names := setDefaults(r, pod); len(names) > 0 && !isPod {
			told = append(told, fmt.Sprintf("the LimitRange %s has added its default resources to the template's containers: %s", r.Name, strings.Join(names, ", ")))
		}
	}
	for _, r := range ranges {
		broken = append(broken, outsideOfPod(r, pod)...)
	}
	if name := valid.Deref(pod.RuntimeClassName); name != "" && (!isPod || was == nil) {
		broken = append(broken, applyClass(now, name, pod)...)
	}
	return told, joined(broken)
}

func joined(reasons []string) error {
	if len(reasons) == 0 {
		return nil
	}
	return errors.New(strings.Join(slices.Compact(reasons), "; "))
}

// applyClass gives a pod the overhead of its RuntimeClass, and keeps it on the nodes that have that.
func applyClass(now *cache.State, name string, pod *corev1.PodSpec) (broken []string) {
	classes := decoded[nodev1.RuntimeClass](now.List(state.RuntimeClasses, ""))
	at := slices.IndexFunc(classes, func(c *nodev1.RuntimeClass) bool { return c.Name == name })
	if at < 0 {
		return []string{fmt.Sprintf("pod rejected: RuntimeClass %q not found", name)}
	}
	class := classes[at]
	pod.Overhead = valid.Deref(class.Overhead).PodFixed
	scheduling := valid.Deref(class.Scheduling)
	for key, value := range scheduling.NodeSelector {
		if own, has := pod.NodeSelector[key]; has && own != value {
			broken = append(broken, fmt.Sprintf("the RuntimeClass %s needs nodes with %s=%s, and the pod selects %s", name, key, value, own))
		}
		if pod.NodeSelector == nil {
			pod.NodeSelector = map[string]string{}
		}
		pod.NodeSelector[key] = value
	}
	for _, t := range scheduling.Tolerations {
		if !slices.ContainsFunc(pod.Tolerations, func(own corev1.Toleration) bool { return own.MatchToleration(&t) }) {
			pod.Tolerations = append(pod.Tolerations, t)
		}
	}
	return broken
}

// decoded leaves out what does not fit its type, which only a merge can have stored.
func decoded[T any, P interface {
	*T
	runtime.Object
}](objects []cache.Object) (typed []P) {
	for _, o := range objects {
		if one := P(new(T)); kinds.IntoGo(o.Value(), one) == nil {
			typed = append(typed, one)
		}
	}
	return typed
}
