package cache

import (
	"fmt"
	"net/netip"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/crdt/state/valid"
)

// given are the objects that are there because their namespace is: programs written for
// Kubernetes take them for granted. They are derived on each node and never stored,
// unless somebody writes one: then his is shown.
type given struct {
	Resource, Name string
	only           string // the namespace that has it; empty: each
	value          func(g *gifts) map[string]any
}

var givens = []given{
	{state.ServiceAccounts, state.DefaultAccount, "", func(*gifts) map[string]any {
		return map[string]any{"apiVersion": "v1", "kind": "ServiceAccount", "metadata": map[string]any{}}
	}},
	{state.ConfigMaps, state.RootCA, "", func(g *gifts) map[string]any {
		return map[string]any{
			"apiVersion": "v1", "kind": "ConfigMap", "data": map[string]any{state.RootCAKey: string(g.ca)},
			"metadata": map[string]any{"annotations": map[string]any{
				"kubernetes.io/description": "Contains a CA bundle that can be used to verify the kube-apiserver, as an answer of any node of the cluster.",
			}},
		}
	}},
	{state.Services, state.APIService, metav1.NamespaceDefault, func(g *gifts) map[string]any {
		spec := map[string]any{
			"type": "ClusterIP", "sessionAffinity": "None",
			"ports": []any{map[string]any{"name": "https", "port": int64(443), "targetPort": int64(6443), "protocol": "TCP"}},
		}
		if g.api.IsValid() {
			spec["clusterIP"], spec["clusterIPs"] = g.api.String(), []any{g.api.String()}
		}
		return map[string]any{
			"apiVersion": "v1", "kind": "Service",
			"metadata": map[string]any{"labels": map[string]any{"component": "apiserver", "provider": "kubernetes"}},
			"spec":     spec,
			"status":   map[string]any{"loadBalancer": map[string]any{}},
		}
	}},
}

// givenOf finds what is given under a key.
func givenOf(k Key) *given {
	for i := range givens {
		g := &givens[i]
		if g.Resource == k.Resource && g.Name == k.Name && (g.only == "" || g.only == k.Namespace) {
			return g
		}
	}
	return nil
}

// IsGiven tells a given object from one that somebody stored under its name.
func (o *Object) IsGiven() bool { return o.Token == 0 && givenOf(o.Key) != nil }

// in is the object of a namespace, alike on every node. One that was deleted comes back
// as another: round, if not 0, tells it from those before.
// With the same UID, a client that waits for the deletion would wait forever.
func (g *given) in(namespace Object, from *gifts, round uint64) Object {
	value := g.value(from)
	meta := value["metadata"].(map[string]any)
	parts := []string{"given", UIDOf(namespace.Value()), g.Resource, g.Name}
	if round > 0 {
		parts = append(parts, fmt.Sprint(round))
	}
	meta["name"], meta["namespace"], meta["uid"] = g.Name, namespace.Name, state.DerivedUID(parts...).String()
	if born := MetaString(namespace.Value(), "creationTimestamp"); born != "" {
		meta["creationTimestamp"] = born
	}
	return Object{Key: Key{g.Resource, namespace.Name, g.Name}, Source: Decoded(value)}
}

// gifts are what given objects say of a cluster: what clients trust, and the API's address.
type gifts struct {
	ca  []byte
	api netip.Addr
}

// ServeAPI says which address the API has as a Service, before Give.
func (c *Cache) ServeAPI(at netip.Addr) { c.gifts.api = at }

// Give has the cache show what is given in each namespace from now on; ca is what
// clients trust.
func (c *Cache) Give(ca []byte) error {
	return c.change(func(w *writing) {
		c.gives, c.gifts.ca = true, ca
		w.put(ownClass(valid.LocalClass, state.LocalProvisioner))
		for _, name := range state.SystemClasses() {
			w.put(systemClass(name))
		}
		w.completeClasses()
		for _, o := range c.current.Load().List(state.Namespaces, "") {
			w.completeNamespace(o.Name, nil)
		}
	})
}

// complete follows the changes of one step with those of what is given.
func (w *writing) complete() {
	var namespaces []string
	var classes bool
	taken := map[Key]bool{} // given objects that this step has removed
	for _, s := range w.changes {
		switch k := s.key(); {
		case k.Resource == state.Namespaces:
			namespaces = append(namespaces, k.Name)
			if s.is == nil {
				w.withdraw(k.Name)
			}
		case k.Resource == state.StorageClasses:
			classes = true
		case givenOf(k) != nil:
			namespaces = append(namespaces, k.Namespace)
			taken[k] = taken[k] || s.is == nil && s.was.IsGiven()
		}
	}
	for _, name := range namespaces {
		w.completeNamespace(name, taken)
	}
	if classes {
		w.completeClasses()
	}
}

// withdraw takes back what was given in a namespace.
func (w *writing) withdraw(name string) {
	for _, g := range givens {
		if o := w.find(Key{g.Resource, name, g.Name}); o != nil && o.IsGiven() {
			w.remove(o.Key)
		}
	}
}

// completeNamespace shows what is given in a namespace where nobody stored it.
func (w *writing) completeNamespace(name string, taken map[Key]bool) {
	namespace := w.find(Key{Resource: state.Namespaces, Name: name})
	if namespace == nil {
		return
	}
	for i := range givens {
		g := &givens[i]
		key := Key{g.Resource, name, g.Name}
		if givenOf(key) == nil || w.find(key) != nil {
			continue
		}
		round := uint64(0)
		if taken[key] {
			round = w.cache.counter
		}
		w.put(g.in(*namespace, &w.cache.gifts, round))
	}
}

// completeClasses shows the class of replicated volumes, unless one of that name was stored before holon had it.
func (w *writing) completeClasses() {
	if class := ownClass(valid.ReplicatedClass, valid.ReplicatedProvisioner); w.find(class.Key) == nil {
		w.put(class)
	}
}

// ownClass is a class that every cluster has.
func ownClass(name, provisioner string) Object {
	meta := map[string]any{"name": name, "uid": state.DerivedUID("given", state.StorageClasses, name).String()}
	if name == valid.LocalClass {
		meta["annotations"] = map[string]any{"storageclass.kubernetes.io/is-default-class": "true"}
	}
	return Object{Key: Key{Resource: state.StorageClasses, Name: name}, Source: Decoded(map[string]any{
		"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": meta,
		"provisioner": provisioner, "reclaimPolicy": "Delete", "volumeBindingMode": "WaitForFirstConsumer", "allowVolumeExpansion": true,
	})}
}

// systemClass is one of Kubernetes' own PriorityClasses.
func systemClass(name string) Object {
	value, _ := state.SystemPriority(name)
	return Object{Key: Key{Resource: state.PriorityClasses, Name: name}, Source: Decoded{
		"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "value": int64(value), "preemptionPolicy": "PreemptLowerPriority",
		"metadata": map[string]any{"name": name, "uid": state.DerivedUID("given", state.PriorityClasses, name).String()},
	}}
}
