package custom

import (
	"encoding/json"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"holon/node/api/kinds"
	"holon/node/api/openapi"
)

// OpenAPI is the schema that clients are shown, and its name. Version 3 has it as it was written, and version 2 what that can express.
func (v *Version) OpenAPI(v2 bool) (name string, s *openapi.Schema, err error) {
	props, err := v.published()
	if err != nil {
		return "", nil, err
	}
	s = simplified(props)
	s.Type, s.Kinds = "object", []openapi.Kind{{Group: v.of.Group, Kind: v.of.Names.Kind, Version: v.spec.Name}}
	if open := kinds.Deref(props.XPreserveUnknownFields); !v2 || !open {
		s.PreservesUnknown = open
		if s.Properties == nil {
			s.Properties = map[string]*openapi.Schema{}
		}
		for name, field := range props.Properties {
			if !v2 {
				s.Properties[name] = &openapi.Schema{}
				if s.Properties[name].Verbatim, err = json.Marshal(field); err != nil {
					return "", nil, err
				}
			}
		}
		openapi.AddResourceFields(s)
	}
	parts := strings.Split(v.of.Group, ".")
	slices.Reverse(parts)
	return strings.Join(append(parts, v.spec.Name, v.of.Names.Kind), "."), s, nil
}

// simplified says less than a schema, and never more: old clients refuse an object that it does not allow.
func simplified(p *apiextensionsv1.JSONSchemaProps) *openapi.Schema {
	s := &openapi.Schema{Description: p.Description}
	if p.Nullable || p.XIntOrString || kinds.Deref(p.XPreserveUnknownFields) {
		return s
	}
	s.Type, s.Format, s.ListType, s.ListMapKeys, s.MapType = p.Type, p.Format, kinds.Deref(p.XListType), p.XListMapKeys, kinds.Deref(p.XMapType)
	s.Bounds = openapi.Bounds{
		Pattern: p.Pattern, Minimum: p.Minimum, Maximum: p.Maximum, MinLength: p.MinLength, MaxLength: p.MaxLength, MinItems: p.MinItems, MaxItems: p.MaxItems,
	}
	for _, value := range p.Enum {
		if word := ""; p.Type == "string" && json.Unmarshal(value.Raw, &word) == nil {
			s.Enum = append(s.Enum, word)
		}
	}
	s.Required = slices.DeleteFunc(slices.Clone(p.Required), func(name string) bool { return p.Properties[name].Nullable || p.Properties[name].Default != nil })
	for name, field := range p.Properties {
		if s.Properties == nil {
			s.Properties = map[string]*openapi.Schema{}
		}
		s.Properties[name] = simplified(&field)
	}
	if p.XEmbeddedResource && s.Properties != nil {
		openapi.AddResourceFields(s)
	}
	if p.Items != nil && p.Items.Schema != nil {
		s.Items = simplified(p.Items.Schema)
	}
	if more := p.AdditionalProperties; more != nil && more.Schema != nil {
		s.AdditionalProperties = simplified(more.Schema)
	}
	return s
}
