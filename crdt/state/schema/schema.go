// Package schema says how the fields of Kubernetes' types merge: the markers of
// k8s.io/api (+listType, +listMapKey, +mapType, +structType) as one table that
// needs no work at start, and the groups of fields that holon keeps together. Types
// that the table lacks can be built at run time.
//
// The vocabulary is that of structured-merge-diff (KEP-555, KEP-2155).
package schema

//go:generate go run ./gen

import (
	"maps"
	"slices"
	"sort"
)

// Kind is how a value merges.
type Kind uint8

// The kinds. A list without a marker is Atomic, as in Kubernetes.
const (
	Scalar  Kind = iota // one value, whatever its JSON looks like
	Atomic              // a list, map or struct that changes as a whole
	Struct              // fields by name, each with a type of its own
	Map                 // names to values of one type
	ListMap             // a list whose elements are told apart by key fields
	Set                 // a list of scalars, each in it at most once
)

func (k Kind) String() string {
	return [...]string{"scalar", "atomic", "struct", "map", "list by keys", "set"}[k]
}

// Type is one node of a schema. It never changes once it is built.
type Type struct {
	Kind   Kind     // as Kubernetes has it
	Whole  bool     // holon keeps it together, see Groups
	Choice bool     // one field excludes another, see Choices
	Open   bool     // a Struct that may have fields which it does not name; each of those changes as a whole
	Preset any      // the default of a field that is a key of a ListMap
	elem   *Type    // of Map, ListMap, Set
	keys   []string // of ListMap
	named  []field  // of Struct, sorted by name
}

type field struct {
	name string
	typ  *Type
}

// root is the type of a stored resource.
type root struct {
	resource string
	typ      *Type
}

// Of is the type of a resource, "<plural>.<group>"; nil for one that Kubernetes'
// types do not describe.
func Of(resource string) *Type {
	for i := range roots {
		if roots[i].resource == resource {
			return roots[i].typ
		}
	}
	return nil
}

// NewStruct builds a Struct of the given fields.
func NewStruct(fields map[string]*Type) *Type {
	t := &Type{Kind: Struct}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		t.named = append(t.named, field{name, fields[name]})
	}
	return t
}

// NewResource builds the type of a resource: the given fields, and apiVersion, kind and metadata.
func NewResource(fields map[string]*Type) *Type {
	all := map[string]*Type{}
	maps.Copy(all, fields)
	for _, name := range []string{"apiVersion", "kind", "metadata"} {
		all[name] = roots[0].typ.Field(name) // the same in every resource
	}
	return NewStruct(all)
}

// Opened sets Open on a Struct that is being built, and returns it.
func (t *Type) Opened() *Type {
	t.Open = true
	return t
}

var unnamed = &Type{Kind: Atomic}

// NewCollection builds a Map, a Set, or a ListMap with its key fields.
func NewCollection(kind Kind, elem *Type, keys ...string) *Type {
	return &Type{Kind: kind, elem: elem, keys: slices.Clone(keys)}
}

// Field is the type of what is called name in a Struct or Map; nil if t knows
// nothing of it. A nil Type knows nothing.
func (t *Type) Field(name string) *Type {
	if t == nil {
		return nil
	}
	switch t.Kind {
	case Map:
		return t.elem
	case Struct:
		i := sort.Search(len(t.named), func(i int) bool { return t.named[i].name >= name })
		if i < len(t.named) && t.named[i].name == name {
			return t.named[i].typ
		}
		if t.Open {
			return unnamed
		}
	}
	return nil
}

// Elem is the type of the elements of a ListMap or Set; else nil.
func (t *Type) Elem() *Type {
	if t == nil || t.Kind != ListMap && t.Kind != Set {
		return nil
	}
	return t.elem
}

// Keys lists the key fields of a ListMap; nil for every other kind.
func (t *Type) Keys() []string {
	if t == nil || t.Kind != ListMap {
		return nil
	}
	return t.keys
}

// Names lists the fields of a Struct, sorted.
func (t *Type) Names() []string {
	names := make([]string, len(t.named))
	for i := range t.named {
		names[i] = t.named[i].name
	}
	return names
}
