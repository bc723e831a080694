package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	runtimeschema "k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt/state/schema"
	"holon/crdt/state/valid"
)

// Registry is an immutable set of kinds. To add or change a kind, build another.
type Registry struct {
	rows       []*Kind
	byResource map[string]*Kind
	byKind     map[runtimeschema.GroupKind]*Kind // the rows that the API shows
	namespaced []string
}

// NewRegistry builds a set of the given rows, in their order. It fails if two share a resource, or a group and kind.
func NewRegistry(rows ...*Kind) (*Registry, error) {
	r := &Registry{rows: slices.Clone(rows), byResource: map[string]*Kind{}, byKind: map[runtimeschema.GroupKind]*Kind{}}
	for _, k := range rows {
		if r.byResource[k.Resource] != nil {
			return nil, fmt.Errorf("the resource %s is defined twice", k.Resource)
		}
		r.byResource[k.Resource] = k
		if !k.Shown() {
			continue
		}
		name := groupKind(k.APIVersion, k.Kind)
		if other := r.byKind[name]; other != nil {
			return nil, fmt.Errorf("the resources %s and %s both have the kind %s", other.Resource, k.Resource, name)
		}
		r.byKind[name] = k
		if !k.Cluster {
			r.namespaced = append(r.namespaced, k.Resource)
		}
	}
	slices.Sort(r.namespaced)
	return r, nil
}

func groupKind(apiVersion, kind string) runtimeschema.GroupKind {
	return runtimeschema.FromAPIVersionAndKind(apiVersion, kind).GroupKind()
}

// Builtin is the set of kinds that are compiled into this program. Code that is about one of them by name
// may use it. Code that handles any kind is given a Registry or a Kind.
func Builtin() *Registry { return builtin }

var builtin = func() *Registry {
	rows := make([]*Kind, len(kinds))
	for i := range kinds {
		k := &kinds[i]
		k.Schema = cmp.Or(k.Schema, schema.Of(k.Resource))
		k.Rules, _ = valid.Of(k.Resource)
		rows[i] = k
	}
	r, err := NewRegistry(rows...)
	if err != nil {
		panic(err) // the table is wrong
	}
	return r
}()

// unknown is the row of every resource that a Registry lacks.
var unknown = &Kind{}

// Look finds the row of a resource. It is never nil: a resource that is not in the set, such as one that a
// later version has written, gets an empty row.
func (r *Registry) Look(resource string) *Kind {
	if k := r.byResource[resource]; k != nil {
		return k
	}
	return unknown
}

// Of finds the row of a key's resource, as Look does.
func (r *Registry) Of(key Key) *Kind { return r.Look(key.Resource()) }

// All yields every row, in order.
func (r *Registry) All() iter.Seq[*Kind] { return slices.Values(r.rows) }

// InNamespaces lists the namespaced resources that the API shows, sorted. The caller must not change the list.
func (r *Registry) InNamespaces() []string { return r.namespaced }

// Knows reports whether the kind of an owner is in the set.
func (r *Registry) Knows(o Owner) bool { return r.byKind[groupKind(o.APIVersion, o.Kind)] != nil }

// OwnerKey is the key of the owner of an object in a namespace. It is empty if the owner's kind is not in the
// set, or if a cluster-wide object names a namespaced owner.
func (r *Registry) OwnerKey(o Owner, namespace string) Key {
	k := r.byKind[groupKind(o.APIVersion, o.Kind)]
	switch {
	case k == nil || o.Name == "":
		return ""
	case k.Cluster:
		namespace = ""
	case namespace == "":
		return ""
	}
	return MakeKey(k.Resource, namespace, o.Name)
}
