package custom

import (
	"encoding/json"
	"fmt"
	"sync"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	structural "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/objectmeta"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"

	"holon/crdt/state"
	"holon/crdt/state/schema"
	"holon/node/api/kinds"
)

// Version is one version of a defined kind. It implements kinds.Custom.
type Version struct {
	of    *definition
	spec  *apiextensionsv1.CustomResourceDefinitionVersion
	shape lazy[shape]
	rules lazy[rules]
}

// shape is what reading needs of a schema. Rules are compiled only for writes.
type shape struct {
	structure *structural.Structural
	merges    *schema.Type
	memos     sync.Map
}

// Of is the version behind a kind; nil for one that is built in.
func Of(k *kinds.Kind) *Version {
	v, _ := k.Custom.(*Version)
	return v
}

// Deleting reports whether the definition is being deleted.
func (v *Version) Deleting() bool { return v.of.deleting.Load() }

func (v *Version) apiVersion() string { return v.of.Group + "/" + v.spec.Name }

// published is the schema as its author wrote it.
func (v *Version) published() (*apiextensionsv1.JSONSchemaProps, error) {
	var validation apiextensionsv1.CustomResourceValidation
	text, err := state.SchemaOf(v.of.stored(), v.spec.Name)
	if err == nil {
		err = json.Unmarshal(text, &validation)
	}
	if err != nil || validation.OpenAPIV3Schema == nil {
		return nil, fmt.Errorf("the schema of %s in version %s cannot be read (%v); apply its CustomResourceDefinition again", v.of.Resource, v.spec.Name, err)
	}
	return validation.OpenAPIV3Schema, nil
}

// props is the schema in the libraries' own type, without the descriptions that are most of it.
func (v *Version) props() (*apiextensions.JSONSchemaProps, error) {
	published, err := v.published()
	if err != nil {
		return nil, err
	}
	props := &apiextensions.JSONSchemaProps{}
	if err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(published, props, nil); err != nil {
		return nil, err
	}
	undescribe(props)
	return props, nil
}

func undescribe(p *apiextensions.JSONSchemaProps) {
	if p == nil {
		return
	}
	p.Description = ""
	for name, field := range p.Properties {
		undescribe(&field)
		p.Properties[name] = field
	}
	if p.Items != nil {
		undescribe(p.Items.Schema)
	}
	if p.AdditionalProperties != nil {
		undescribe(p.AdditionalProperties.Schema)
	}
}

func (v *Version) shaped() (*shape, error) {
	return v.shape.get(func() (*shape, error) {
		props, err := v.props()
		if err != nil {
			return nil, err
		}
		structure, err := structural.NewStructural(props)
		if err == nil {
			err = defaulting.PruneDefaults(structure)
		}
		if err != nil {
			return nil, fmt.Errorf("the schema of %s in version %s: %w", v.of.Resource, v.spec.Name, err)
		}
		return &shape{structure: structure, merges: mergesOf(structure)}, nil
	})
}

// Memo implements kinds.Custom.
func (v *Version) Memo(name string, derive func(*schema.Type) (any, error)) (any, error) {
	s, err := v.shaped()
	if err != nil {
		return nil, err
	}
	memo, made := s.memos.Load(name)
	if !made {
		if memo, err = derive(s.merges); err != nil {
			return nil, err
		}
		s.memos.Store(name, memo)
	}
	return memo, nil
}

// Coerce makes what a client has sent fit the schema, in place: it removes unknown fields, which it lists, and fills in defaults.
func (v *Version) Coerce(value map[string]any) (unknown []string, err error) {
	s, err := v.shaped()
	if err != nil {
		return nil, err
	}
	meta, _, unknown, err := objectmeta.GetObjectMetaWithOptions(value, objectmeta.ObjectMetaOptions{ReturnUnknownFieldPaths: true})
	if err != nil {
		return nil, err
	}
	unknown = append(unknown, s.prune(value)...)
	invalid, embedded := objectmeta.CoerceWithOptions(nil, value, s.structure, false, objectmeta.CoerceOptions{ReturnUnknownFieldPaths: true})
	if invalid != nil {
		return nil, invalid
	}
	if meta != nil {
		err = objectmeta.SetObjectMeta(value, meta)
	}
	defaulting.Default(value, s.structure)
	return append(unknown, embedded...), err
}

func (s *shape) prune(value map[string]any) (unknown []string) {
	unknown = pruning.PruneWithOptions(value, s.structure, true, structural.UnknownFieldPathOptions{TrackUnknownFieldPaths: true})
	defaulting.PruneNonNullableNullsWithoutDefaults(value, s.structure)
	return unknown
}

// Scale says where the subresource scale is in an object. Each is nil if there is none.
func (v *Version) Scale() (wanted, observed, selector []string) {
	if v.spec.Subresources == nil || v.spec.Subresources.Scale == nil {
		return nil, nil, nil
	}
	scale := v.spec.Subresources.Scale
	if scale.LabelSelectorPath != nil {
		selector = pathOf(*scale.LabelSelectorPath)
	}
	return pathOf(scale.SpecReplicasPath), pathOf(scale.StatusReplicasPath), selector
}
