package owners

import (
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	smd "sigs.k8s.io/structured-merge-diff/v6/schema"
	"sigs.k8s.io/structured-merge-diff/v6/typed"

	"holon/crdt/state/schema"
	"holon/node/api/kinds"
)

// mergeTypes lets the library behind server-side apply read objects of one kind
// by holon's schema: the table that the store merges by. client-go's own copy of
// the schema would add 11 MB to the program and 17 MB to a node's memory.
type mergeTypes struct{ typed.ParseableType }

// ObjectToTyped implements managedfields.TypeConverter.
func (t mergeTypes) ObjectToTyped(obj runtime.Object, opts ...typed.ValidationOptions) (*typed.TypedValue, error) {
	return t.FromUnstructured(obj.(*unstructured.Unstructured).Object, opts...)
}

// TypedToObject implements managedfields.TypeConverter.
func (t mergeTypes) TypedToObject(v *typed.TypedValue) (runtime.Object, error) {
	content, ok := v.AsValue().Unstructured().(map[string]any)
	if !ok {
		return nil, fmt.Errorf("%T is not an object", v.AsValue().Unstructured())
	}
	return &unstructured.Unstructured{Object: content}, nil
}

// builtinType is the store's type of a kind, with a status; nil if it has none. The fields of a face are not the stored ones.
func builtinType(k *kinds.Kind) *schema.Type {
	if k.Stored == nil || k.Stored.Schema == nil || k.Face != nil {
		return nil
	}
	condition := schema.NewStruct(map[string]*schema.Type{"type": {}}).Opened()
	fields := map[string]*schema.Type{
		status: schema.NewStruct(map[string]*schema.Type{"conditions": schema.NewCollection(schema.ListMap, condition, "type")}).Opened(),
	}
	for _, name := range k.Stored.Schema.Names() {
		fields[name] = k.Stored.Schema.Field(name)
	}
	return schema.NewStruct(fields)
}

func mergeTypesOf(of *schema.Type) mergeTypes {
	if of == nil {
		return mergeTypes{typed.DeducedParseableType}
	}
	t := translator{names: map[*schema.Type]string{}, out: &smd.Schema{}}
	t.untyped()
	ref := t.ref(of)
	return mergeTypes{typed.ParseableType{Schema: t.out, TypeRef: ref}}
}

// translator writes holon's schema in the library's words.
type translator struct {
	names map[*schema.Type]string
	out   *smd.Schema
}

// anything is what has no inner structure: a scalar, or a value that changes as a
// whole whatever it looks like.
const anything = "anything"

// deduced is what no schema describes: its objects merge by field.
const deduced = "deduced"

func (t *translator) untyped() {
	for name, objects := range map[string]smd.ElementRelationship{anything: smd.Atomic, deduced: smd.Separable} {
		t.out.Types = append(t.out.Types, smd.TypeDef{Name: name, Atom: smd.Atom{
			Scalar: new(smd.Untyped),
			List:   &smd.List{ElementType: smd.TypeRef{NamedType: new(anything)}, ElementRelationship: smd.Atomic},
			Map:    &smd.Map{ElementType: smd.TypeRef{NamedType: &name}, ElementRelationship: objects},
		}})
	}
}

// ref names a type and defines it the first time.
func (t *translator) ref(of *schema.Type) smd.TypeRef {
	if of != nil && of.Open && len(of.Names()) == 0 {
		return smd.TypeRef{NamedType: new(deduced)}
	}
	name, known := t.names[of]
	if !known {
		name = anything
		if of != nil && of.Kind != schema.Scalar && of.Kind != schema.Atomic {
			name = fmt.Sprintf("t%d", len(t.names))
		}
		t.names[of] = name
		if name != anything {
			at := len(t.out.Types)
			t.out.Types = append(t.out.Types, smd.TypeDef{Name: name})
			atom := t.atom(of) // appends what it needs
			t.out.Types[at].Atom = atom
		}
	}
	return smd.TypeRef{NamedType: &name}
}

func (t *translator) atom(of *schema.Type) smd.Atom {
	switch of.Kind {
	case schema.Struct:
		m := &smd.Map{}
		for _, name := range of.Names() {
			m.Fields = append(m.Fields, smd.StructField{Name: name, Type: t.ref(of.Field(name)), Default: kinds.Deref(of.Field(name)).Preset})
		}
		if of.Open {
			m.ElementType = smd.TypeRef{NamedType: new(deduced)}
		}
		return smd.Atom{Map: m}
	case schema.Map:
		return smd.Atom{Map: &smd.Map{ElementType: t.ref(of.Field("")), ElementRelationship: smd.Separable}}
	}
	list := &smd.List{ElementType: t.ref(of.Elem()), ElementRelationship: smd.Associative, Keys: of.Keys()}
	t.defaultKeys(list)
	return smd.Atom{List: list}
}

func (t *translator) defaultKeys(list *smd.List) {
	for _, key := range list.Keys {
		preset, has := schema.KeyDefaults[key]
		if !has {
			continue
		}
		for _, def := range t.out.Types {
			if def.Name != *list.ElementType.NamedType || def.Map == nil {
				continue
			}
			for i := range def.Map.Fields {
				if def.Map.Fields[i].Name == key && def.Map.Fields[i].Default == nil {
					def.Map.Fields[i].Default = preset
				}
			}
		}
	}
}
