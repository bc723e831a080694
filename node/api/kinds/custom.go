package kinds

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/registry/customresource/tableconvertor"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	runtimeschema "k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/crdt/state/schema"
	"holon/node/api/cache"
	"holon/node/api/fields"
)

// Custom is a version of a kind that a user has defined. Its schema is compiled only while it is in use.
type Custom interface {
	// Memo keeps something that follows from the schema for as long as that is compiled.
	Memo(name string, derive func(*schema.Type) (any, error)) (any, error)
}

// definitionKind is checked as a whole by node/internal/kube/custom.
var definitionKind = func() *Kind {
	k := served(state.Definitions, Kind{
		Verbs: allVerbs, Categories: extending, Fields: fields.Definition,
		Make: func() runtime.Object { return &apiextensionsv1.CustomResourceDefinition{} },
		Defaults: func(obj runtime.Object) {
			apiextensionsv1.SetObjectDefaults_CustomResourceDefinition(obj.(*apiextensionsv1.CustomResourceDefinition))
		},
		Validate: on(func(d *apiextensionsv1.CustomResourceDefinition) field.ErrorList {
			return metadataErrors(&metav1.PartialObjectMetadata{ObjectMeta: d.ObjectMeta}, false)
		}),
		columns: []metav1.TableColumnDefinition{nameColumn, {Name: "Created At", Type: "date"}},
		row: row(func(d *apiextensionsv1.CustomResourceDefinition) []any {
			return []any{d.Name, created(d.CreationTimestamp)}
		}),
	})
	k.Short = append(k.Short, "crds")
	return k
}()

var extending = []string{"api-extensions"}

// NewCustom is the row of one served version of a definition.
func NewCustom(stored *state.Kind, of *apiextensionsv1.CustomResourceDefinitionSpec, v *apiextensionsv1.CustomResourceDefinitionVersion, is Custom) *Kind {
	k := &Kind{
		GroupVersionKind: runtimeschema.GroupVersionKind{Group: of.Group, Version: v.Name, Kind: of.Names.Kind},
		Stored:           stored, Custom: is, Namespaced: !stored.Cluster, Verbs: allVerbs,
		Plural: of.Names.Plural, Singular: of.Names.Singular, Short: of.Names.ShortNames, Categories: of.Names.Categories, listKind: of.Names.ListKind,
		Make:     func() runtime.Object { return &unstructured.Unstructured{} },
		Validate: func(obj runtime.Object) field.ErrorList { return metadataErrors(obj, !stored.Cluster) },
		printed:  v.AdditionalPrinterColumns,
	}
	if len(k.printed) == 0 {
		k.printed = []apiextensionsv1.CustomResourceColumnDefinition{{Name: "Age", Type: "date", JSONPath: ".metadata.creationTimestamp"}}
	}
	if v.Deprecated {
		k.Deprecation = cmp.Or(Deref(v.DeprecationWarning), fmt.Sprintf("%s %s is deprecated", k.GroupVersion(), k.Kind))
	}
	for _, f := range v.SelectableFields {
		k.Selectable = append(k.Selectable, strings.TrimPrefix(f.JSONPath, "."))
	}
	verbs := []string{"get", "patch", "update"}
	if Deref(v.Subresources).Scale != nil {
		k.Subresources = append(k.Subresources, Subresource{"scale", ScaleKind, verbs})
	}
	if Deref(v.Subresources).Status != nil {
		k.Subresources = append(k.Subresources, Subresource{"status", k.GroupVersionKind, verbs})
	}
	return k
}

// customTable has the columns that a definition asks for. A column whose path makes no sense is left out, with those after it.
func (k *Kind) customTable(objects []cache.Object) (*metav1.Table, error) {
	list := &unstructured.UnstructuredList{Object: map[string]any{}, Items: make([]unstructured.Unstructured, len(objects))}
	for i, o := range objects {
		list.Items[i].Object = o.Value()
	}
	convertor, _ := tableconvertor.New(k.printed) // for each table, because its paths are not safe for concurrent use
	return convertor.ConvertToTable(context.Background(), list, nil)
}
