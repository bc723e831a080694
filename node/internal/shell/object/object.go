// Package object converts between the core's terms (keys, registers, errors) and the API's (cached objects,
// Kubernetes types, errors). All parts of the shell share it. It has no state.
package object

import (
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	apiruntime "k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/core"
)

// APIKey is the key under which the cache shows a record.
func APIKey(k state.Key) cache.Key {
	resource, namespace, name := k.Split()
	return cache.Key{Resource: resource, Namespace: namespace, Name: name}
}

// Pod is the cache's source of a pod: its value, and the slot and run behind it.
type Pod struct {
	cache.Decoded
	Ref *core.PodRef
}

// PodRef is the slot and run behind a pod of the cache; zero if there is none.
func PodRef(pod cache.Object) (ref core.PodRef) {
	if shown, ok := pod.Source.(Pod); ok {
		ref = *shown.Ref
	}
	return ref
}

// FindPod looks a pod up, or fails with holonv1.ErrNotFound.
func FindPod(c *cache.Cache, namespace, name string) (cache.Object, error) {
	pod, ok := c.Get(cache.Key{Resource: state.Pods, Namespace: namespace, Name: name})
	if !ok {
		return pod, fmt.Errorf("%w: pod %s/%s", holonv1.ErrNotFound, namespace, name)
	}
	return pod, nil
}

// Typed decodes objects into their Kubernetes type.
func Typed[T any, P interface {
	*T
	apiruntime.Object
}](objects []cache.Object) ([]P, error) {
	all := make([]P, len(objects))
	for i := range objects {
		all[i] = new(T)
		if err := kinds.IntoGo(objects[i].Value(), all[i]); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Labels are the labels of an object.
func Labels(o cache.Object) labels.Set {
	set := labels.Set{}
	for name, value := range cache.MetaMap(o.Value(), "labels") {
		set[name], _ = value.(string)
	}
	return set
}

// List is a list of objects in an unstructured one.
func List(v any) (objects []map[string]any) {
	all, _ := v.([]any)
	for _, e := range all {
		if o, ok := e.(map[string]any); ok {
			objects = append(objects, o)
		}
	}
	return objects
}

// Copy is maps.Clone, but never nil.
func Copy(m map[string]any) map[string]any {
	out := make(map[string]any, len(m))
	maps.Copy(out, m)
	return out
}

// Find is Typed for one object. It returns nil if there is none.
func Find[T any, P interface {
	*T
	apiruntime.Object
}](now *cache.State, key cache.Key) (P, error) {
	o := now.Find(key)
	if o == nil {
		return nil, nil
	}
	typed, err := Typed[T, P]([]cache.Object{*o})
	if err != nil {
		return nil, err
	}
	return typed[0], nil
}

// SecretData returns what a Secret holds. open unseals it.
func SecretData(now *cache.State, open func(cache.Object) (cache.Object, error), namespace, name string) (map[string][]byte, error) {
	sealed := now.Find(cache.Key{Resource: state.Secrets, Namespace: namespace, Name: name})
	if sealed == nil {
		return nil, fmt.Errorf("there is no Secret %s in namespace %s", name, namespace)
	}
	opened, err := open(*sealed)
	if err != nil {
		return nil, err
	}
	var secret corev1.Secret
	err = kinds.IntoGo(opened.Value(), &secret)
	return secret.Data, err
}
