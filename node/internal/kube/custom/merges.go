package custom

import (
	"slices"
	"strings"

	structural "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"

	"holon/crdt/state/schema"
	"holon/node/api/kinds"
)

// mergesOf says how objects of a schema merge: field by field as in a server-side apply, but in one piece wherever a mix of two valid
// values could break a rule. The metadata has to stay apart, so a rule of the root keeps each top-level field in one piece.
func mergesOf(root *structural.Structural) *schema.Type {
	fields := fieldsOf(root)
	for _, t := range fields {
		t.Whole = t.Whole || constrained(root)
	}
	resource := schema.NewResource(fields)
	resource.Open = root.XPreserveUnknownFields || root.AdditionalProperties != nil
	return resource
}

func fieldsOf(s *structural.Structural) map[string]*schema.Type {
	fields := map[string]*schema.Type{}
	for name, field := range s.Properties {
		fields[name] = typeOf(&field)
	}
	return fields
}

// constrained reports whether a rule looks at several parts of a value together.
func constrained(s *structural.Structural) bool {
	v := s.ValueValidation
	return len(s.XValidations) > 0 || v != nil && (len(v.OneOf)+len(v.AnyOf)+len(v.AllOf)+len(v.Enum) > 0 || v.Not != nil)
}

func typeOf(s *structural.Structural) *schema.Type {
	t := &schema.Type{Kind: schema.Atomic}
	switch open := s.XPreserveUnknownFields || s.XEmbeddedResource; {
	case kinds.Deref(s.XMapType) == "atomic":
	case s.Type == "array":
		t = listOf(s)
	case s.AdditionalProperties != nil && s.AdditionalProperties.Structural != nil:
		t = schema.NewCollection(schema.Map, typeOf(s.AdditionalProperties.Structural))
	case open || s.AdditionalProperties != nil:
		t = schema.NewStruct(fieldsOf(s)).Opened()
		t.Whole = true
	case s.Type == "object":
		t = schema.NewStruct(fieldsOf(s))
	default:
		t.Kind, t.Preset = schema.Scalar, s.Default.Object
	}
	t.Whole = t.Whole || constrained(s)
	return t
}

func listOf(s *structural.Structural) *schema.Type {
	if s.Items == nil {
		return &schema.Type{Kind: schema.Atomic}
	}
	switch elem := typeOf(s.Items); {
	case kinds.Deref(s.XListType) == "set" && elem.Kind == schema.Scalar:
		return schema.NewCollection(schema.Set, elem)
	case kinds.Deref(s.XListType) == "map":
		t := schema.NewCollection(schema.ListMap, elem, s.XListMapKeys...)
		t.Whole = slices.ContainsFunc(s.XListMapKeys, func(key string) bool { return strings.ContainsAny(key, `=,"]`) }) // a path could not name an element
		return t
	}
	return &schema.Type{Kind: schema.Atomic}
}
