package custom

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/node/api/kinds"
)

// DefinitionsMax bounds the CustomResourceDefinitions of a cluster. Every node keeps them all in memory.
const DefinitionsMax = 1000

// ValidateDefinition checks a CustomResourceDefinition by Kubernetes' rules, which refuse CEL that could cost too much. old is what it
// replaces, or nil. It also adds the storage version to the status.
func ValidateDefinition(ctx context.Context, value, old map[string]any) field.ErrorList {
	spec, _ := value["spec"].(map[string]any)
	was, _ := old["status"].(map[string]any)
	status := map[string]any{"storedVersions": storedVersions(spec, was)}
	for name, v := range was {
		if name != "storedVersions" {
			status[name] = v
		}
	}
	if value["status"] = status; old != nil && reflect.DeepEqual(spec, old["spec"]) {
		return nil
	}
	if group, _ := spec["group"].(string); group != "" && builtIn(group) {
		return field.ErrorList{field.Forbidden(field.NewPath("spec", "group"), fmt.Sprintf("holon has its own kinds in %s; leave this definition out", group))}
	}
	next, err := internal(value)
	if err != nil {
		return field.ErrorList{field.InternalError(field.NewPath("spec"), err)}
	}
	if old == nil {
		return validation.ValidateCustomResourceDefinition(ctx, next)
	}
	before, err := internal(old)
	if err != nil {
		return field.ErrorList{field.InternalError(field.NewPath("spec"), err)}
	}
	next.ResourceVersion, before.ResourceVersion = "1", "1" // the library wants one, and the server has compared them already
	return validation.ValidateCustomResourceDefinitionUpdate(ctx, next, before)
}

func builtIn(group string) bool {
	return state.BuiltinGroup(group) || slices.ContainsFunc(slices.Collect(kinds.Builtin().All()), func(k *kinds.Kind) bool { return k.Group == group })
}

func internal(value map[string]any) (*apiextensions.CustomResourceDefinition, error) {
	var typed apiextensionsv1.CustomResourceDefinition
	if err := state.Convert(value, &typed); err != nil {
		return nil, err
	}
	out := &apiextensions.CustomResourceDefinition{}
	return out, apiextensionsv1.Convert_v1_CustomResourceDefinition_To_apiextensions_CustomResourceDefinition(&typed, out, nil)
}
