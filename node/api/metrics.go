package api

import (
	"net/http"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	metricsv1beta1 "k8s.io/metrics/pkg/apis/metrics/v1beta1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
)

// runAnnotation names the run that a Pod is the face of.
const runAnnotation = "holon.dev/run"

// usageReader turns what the nodes report of their usage into objects of metrics.k8s.io.
type usageReader struct {
	backend Reports
	cache   *cache.Cache
}

// measure asks the nodes that a target is about, and warns about those that did not
// answer.
func (m *usageReader) measure(w http.ResponseWriter, r *http.Request, t *target) ([]cache.Object, error) {
	ofPods := t.kind.Namespaced
	query := holonv1.UsageQuery{Pods: ofPods}
	if t.name != "" {
		about, ok := m.cache.Get(cache.Key{Resource: t.kind.Plural, Namespace: t.namespace, Name: t.name})
		query.Node = t.name
		if ok && ofPods {
			query.Node = nodeOfPod(about)
		}
		if !ok || query.Node == "" {
			return nil, nil
		}
	}
	usage, missing, err := m.backend.Usage(r.Context(), query)
	if err != nil {
		return nil, err
	}
	if len(missing) > 0 {
		warningsTo(w).add("no answer from %s: their usage is unknown", strings.Join(missing, ", "))
	}
	find := m.nodeMetrics(t.kind)
	if ofPods {
		find = m.podMetrics(t.kind, t.namespace)
	}
	var objects []cache.Object
	for _, u := range usage {
		found, err := find(u)
		if err != nil {
			return nil, err
		}
		objects = append(objects, found...)
	}
	slices.SortFunc(objects, func(a, b cache.Object) int {
		return strings.Compare(a.Namespace+"/"+a.Name, b.Namespace+"/"+b.Name)
	})
	return objects, nil
}

func nodeOfPod(pod cache.Object) string {
	spec, _ := pod.Value()["spec"].(map[string]any)
	node, _ := spec["nodeName"].(string)
	return node
}

func (m *usageReader) nodeMetrics(k *kinds.Kind) func(holonv1.NodeUsage) ([]cache.Object, error) {
	return func(u holonv1.NodeUsage) ([]cache.Object, error) {
		node, ok := m.cache.Get(cache.Key{Resource: state.Nodes, Name: u.Node})
		if !ok {
			return nil, nil // it has just left
		}
		o, err := measured(node, k, &metricsv1beta1.NodeMetrics{
			Timestamp: metav1.NewTime(u.End), Window: window(u), Usage: resourcesOf(u.Usage),
		})
		return []cache.Object{o}, err
	}
}

// podMetrics finds the pods of a namespace, or of all, by their runs. A run whose pod
// is not here (yet) is left out.
func (m *usageReader) podMetrics(k *kinds.Kind, namespace string) func(holonv1.NodeUsage) ([]cache.Object, error) {
	pods := map[string]cache.Object{}
	all, _ := m.cache.List(state.Pods, namespace)
	for _, p := range all {
		if run, ok := cache.MetaMap(p.Value(), "annotations")[runAnnotation].(string); ok {
			pods[run] = p
		}
	}
	return func(u holonv1.NodeUsage) (objects []cache.Object, err error) {
		for _, r := range u.Runs {
			pod, ok := pods[r.Run]
			if !ok {
				continue
			}
			m := &metricsv1beta1.PodMetrics{Timestamp: metav1.NewTime(u.End), Window: window(u)}
			for _, c := range r.Containers {
				m.Containers = append(m.Containers, metricsv1beta1.ContainerMetrics{Name: c.Name, Usage: resourcesOf(c.Usage)})
			}
			o, err := measured(pod, k, m)
			if err != nil {
				return nil, err
			}
			objects = append(objects, o)
		}
		return objects, nil
	}
}

// measured is metrics with the name and the labels of what they are about, as the
// metrics-server gives them.
func measured(about cache.Object, k *kinds.Kind, metrics runtime.Object) (cache.Object, error) {
	value, err := kinds.ToMap(metrics)
	if err != nil {
		return cache.Object{}, err
	}
	of, _ := about.Value()["metadata"].(map[string]any)
	meta := map[string]any{"creationTimestamp": value["timestamp"]}
	for _, field := range []string{"name", "namespace", "labels"} {
		if v, ok := of[field]; ok {
			meta[field] = v
		}
	}
	value["apiVersion"], value["kind"], value["metadata"] = k.GroupVersion().String(), k.Kind, meta
	return cache.Object{Key: cache.Key{Resource: k.Key(), Namespace: about.Namespace, Name: about.Name}, Source: cache.Decoded(value)}, nil
}

func window(u holonv1.NodeUsage) metav1.Duration {
	return metav1.Duration{Duration: u.Took.Round(time.Millisecond)}
}

func resourcesOf(u holonv1.Usage) corev1.ResourceList {
	return corev1.ResourceList{
		corev1.ResourceCPU:    *resource.NewScaledQuantity(u.CPU, resource.Nano),
		corev1.ResourceMemory: *resource.NewQuantity(u.Memory, resource.BinarySI),
	}
}
