package custom

import (
	"context"
	"math"
	"slices"
	"strings"

	structural "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel/model"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/listtype"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/objectmeta"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/cel/common"

	"holon/crdt/state"
)

// rules are the compiled checks of a schema.
type rules struct {
	structure *structural.Structural
	schema    validation.SchemaValidator
	cel       *cel.Validator // nil: it has no such rules
}

func (v *Version) compiled() (*rules, error) {
	return v.rules.get(func() (*rules, error) {
		s, err := v.shaped()
		if err != nil {
			return nil, err
		}
		props, err := v.props()
		if err != nil {
			return nil, err
		}
		validator, _, err := validation.NewSchemaValidator(props)
		if err != nil {
			return nil, err
		}
		return &rules{s.structure, validator, cel.NewValidator(s.structure, true, celconfig.PerCallLimit)}, nil
	})
}

// Validate checks an object by its schema. old is what it replaces, or nil. What was wrong already and has not changed passes, so
// that an object can be mended after a merge or a stricter schema.
func (v *Version) Validate(ctx context.Context, value, old map[string]any) field.ErrorList {
	r, err := v.compiled()
	if err != nil {
		return field.ErrorList{field.InternalError(field.NewPath("spec"), err)}
	}
	var errs field.ErrorList
	var before any
	var ratchet []cel.Option
	if old == nil {
		errs = validation.ValidateCustomResource(nil, value, r.schema)
	} else {
		both := common.NewCorrelatedObject(value, old, &model.Structural{Structural: r.structure})
		errs = validation.ValidateCustomResourceUpdate(nil, value, old, r.schema, validation.WithRatcheting(both))
		before, ratchet = old, []cel.Option{cel.WithRatcheting(both)}
	}
	errs = slices.Concat(errs, v.validateScale(value), reserved(value), objectmeta.Validate(nil, value, r.structure, false))
	if old == nil || len(listtype.ValidateListSetsAndMaps(nil, r.structure, old)) == 0 {
		errs = append(errs, listtype.ValidateListSetsAndMaps(nil, r.structure, value)...)
	}
	switch {
	case r.cel == nil:
	case slices.ContainsFunc(errs, upsetsRules):
		errs = append(errs, field.Invalid(nil, nil, "some validation rules were not checked because the object was invalid; correct the other errors first"))
	default:
		broken, _ := r.cel.Validate(ctx, nil, r.structure, value, before, celconfig.RuntimeCELCostBudget, ratchet...)
		errs = append(errs, broken...)
	}
	return errs
}

// upsetsRules reports whether an error breaks what CEL assumes of types and sizes.
func upsetsRules(err *field.Error) bool {
	return slices.Contains([]field.ErrorType{
		field.ErrorTypeTypeInvalid, field.ErrorTypeRequired, field.ErrorTypeNotSupported, field.ErrorTypeTooLong, field.ErrorTypeTooMany,
	}, err.Type)
}

func (v *Version) validateScale(value map[string]any) (errs field.ErrorList) {
	wanted, observed, _ := v.Scale()
	if wanted == nil {
		return nil
	}
	for _, path := range [][]string{wanted, observed} {
		if n, _, err := unstructured.NestedInt64(value, path...); err != nil || n < 0 || n > math.MaxInt32 {
			errs = append(errs, field.Invalid(field.NewPath("."+strings.Join(path, ".")), n, "should be a non-negative integer of 32 bits"))
		}
	}
	return errs
}

// reserved refuses the fields that the stored form adds, which a schema that keeps unknown fields lets through.
func reserved(value map[string]any) (errs field.ErrorList) {
	status, _ := value["status"].(map[string]any)
	for _, name := range []string{state.VersionField, state.BodyField} {
		_, atTop := value[name]
		if _, inStatus := status[name]; atTop || inStatus {
			errs = append(errs, field.Forbidden(field.NewPath(name), "holon uses a field of this name; choose another"))
		}
	}
	return errs
}
