package kinds

import (
	"fmt"
	"iter"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt/state"
	"holon/node/api/cache"
)

// Registry is an immutable set of the kinds that a node serves. The node publishes it with each state of its
// cache, so a reader always finds the objects and their kinds together.
type Registry struct {
	served []*Kind // in the order of discovery
	byPath map[schema.GroupVersionResource]*Kind
	stored *state.Registry
	custom []*state.Kind // the rows of definitions, which may have any number of served versions
}

// Builtin is the set that a node starts with.
func Builtin() *Registry { return builtin }

var builtin = func() *Registry {
	r, err := newRegistry(static)
	if err == nil {
		r, err = r.With(leaseDefinition)
	}
	if err != nil {
		panic(err) // the table is wrong
	}
	return r
}()

// In is the set that was published with a state of the cache; Builtin if none was.
func In(s *cache.State) *Registry {
	if r, ok := s.Kinds().(*Registry); ok {
		return r
	}
	return builtin
}

func newRegistry(served []*Kind, custom ...*state.Kind) (*Registry, error) {
	r := &Registry{served: served, custom: custom, byPath: make(map[schema.GroupVersionResource]*Kind, len(served))}
	var rows []*state.Kind
	for row := range state.Builtin().All() {
		if !row.Shown() { // holon's own bookkeeping
			rows = append(rows, row)
		}
	}
	for _, k := range served {
		r.byPath[k.GroupVersion().WithResource(k.Plural)] = k
		if k.Stored != nil && k.Face == nil && k.Custom == nil {
			rows = append(rows, k.Stored)
		}
	}
	var err error
	if r.stored, err = state.NewRegistry(append(rows, custom...)...); err != nil {
		return nil, err
	}
	return r, nil
}

// With is the set with one more kind, or with another definition of a kind that With has added before.
// It refuses the groups of the static table.
func (r *Registry) With(d Definition) (*Registry, error) {
	k, err := d.kind()
	if err != nil {
		return nil, fmt.Errorf("cannot define %s: %w", d.Resource, err)
	}
	served := slices.Clone(r.served)
	if i := r.index(d.Resource); i >= 0 {
		served[i] = k
	} else if i := r.index(d.before); i >= 0 {
		served = slices.Insert(served, i, k)
	} else {
		served = append(served, k)
	}
	return newRegistry(served, r.custom...)
}

// WithCustom is the set with the rows of some CustomResourceDefinitions, and their served versions.
func (r *Registry) WithCustom(served []*Kind, rows []*state.Kind) (*Registry, error) {
	return newRegistry(slices.Concat(r.served, served), slices.Concat(r.custom, rows)...)
}

// Without is the set without a kind that With has added.
func (r *Registry) Without(resource string) (*Registry, error) {
	i := r.index(resource)
	if i < 0 || !r.served[i].defined {
		return nil, fmt.Errorf("cannot remove %s: it was not added by a definition", resource)
	}
	return newRegistry(slices.Delete(slices.Clone(r.served), i, i+1), r.custom...)
}

func (r *Registry) index(resource string) int {
	return slices.IndexFunc(r.served, func(k *Kind) bool { return k.Key() == resource })
}

// All yields every kind, in the order of discovery.
func (r *Registry) All() iter.Seq[*Kind] { return slices.Values(r.served) }

// Rows yields the store's row of every resource.
func (r *Registry) Rows() iter.Seq[*state.Kind] { return r.stored.All() }

// OfKind finds a kind by its group, version and name; nil if there is none.
func (r *Registry) OfKind(gvk schema.GroupVersionKind) *Kind {
	if at := slices.IndexFunc(r.served, func(k *Kind) bool { return k.GroupVersionKind == gvk }); at >= 0 {
		return r.served[at]
	}
	return nil
}

// Of finds a kind by its group, version and plural; nil if there is none.
func (r *Registry) Of(group, version, plural string) *Kind {
	return r.byPath[schema.GroupVersionResource{Group: group, Version: version, Resource: plural}]
}

// Named finds a kind as people spell it: plural, singular, short, with or without its group; nil if there is none.
func (r *Registry) Named(name string) *Kind {
	for _, k := range r.served {
		if name == k.Key() || name == k.Plural || name == k.Singular || slices.Contains(k.Short, name) {
			return k
		}
	}
	return nil
}

// Look finds the store's row of a resource, as state.Registry.Look does. It implements cache.Kinds.
func (r *Registry) Look(resource string) *state.Kind { return r.stored.Look(resource) }
