package kinds

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/node/api/fields"
)

// Definition describes a kind that is added at run time, see Registry.With. Its objects are stored as they are
// written, and take all verbs.
type Definition struct {
	// Kind has the names, the scope, the status policy, the schema and the rules; Source and Reader are ignored.
	// Without Rules.New the objects are unstructured. Without Rules.Whole only their metadata is validated.
	state.Kind
	Fields       fields.Table // nil: every field is accepted
	AdviseCreate string       // a warning for each create
	// Columns are those of a table, and Row gives an object's cells; nil: name and age.
	Columns []metav1.TableColumnDefinition
	Row     func(runtime.Object) []any

	before string // the resource that discovery lists it before; empty: it comes last
}

// kind builds the rows of a definition. They are new each time: that is how readers tell that a kind has changed.
func (d Definition) kind() (*Kind, error) {
	stored := d.Kind
	stored.Source, stored.Reader = state.Stored, state.Anybody
	rules := &stored.Rules
	if rules.New == nil {
		rules.New = func() runtime.Object { return &unstructured.Unstructured{} }
	}
	if rules.Whole == nil {
		rules.Whole = func(obj runtime.Object) field.ErrorList { return metadataErrors(obj, !d.Cluster) }
	}
	if d.Row == nil {
		d.Columns, d.Row = []metav1.TableColumnDefinition{nameColumn, column("Age")}, nameAndAge
	}
	k := completed(&stored, Kind{Verbs: allVerbs, Fields: d.Fields, AdviseCreate: d.AdviseCreate, columns: d.Columns, row: d.Row, defined: true})
	return k, checkNames(k)
}

// checkNames refuses names that cannot be part of a key or a URL, or that could hide a static kind.
func checkNames(k *Kind) error {
	if want := k.GroupResource().String(); k.Stored.Resource != want {
		return fmt.Errorf("its apiVersion is %q, so its resource must be %s", k.Stored.APIVersion, want)
	}
	if slices.ContainsFunc(static, func(other *Kind) bool { return other.Group == k.Group }) {
		return fmt.Errorf("the group %q is built in: choose another", k.Group)
	}
	var errs []error
	check := func(what, name string, problems func(string) []string) {
		for _, problem := range problems(name) {
			errs = append(errs, fmt.Errorf("%s %q: %s", what, name, problem))
		}
	}
	check("group", k.Group, validation.IsDNS1123Subdomain)
	check("version", k.Version, validation.IsDNS1035Label)
	check("plural", k.Plural, validation.IsDNS1035Label)
	check("kind", strings.ToLower(k.Kind), validation.IsDNS1035Label)
	return errors.Join(errs...)
}

func metadataErrors(obj runtime.Object, namespaced bool) field.ErrorList {
	at := field.NewPath("metadata")
	var typed metav1.PartialObjectMetadata
	value, err := ToMap(obj)
	if err == nil {
		err = IntoGo(map[string]any{"metadata": value["metadata"]}, &typed)
	}
	if err != nil {
		return field.ErrorList{field.Invalid(at, value["metadata"], err.Error())}
	}
	return apivalidation.ValidateObjectMeta(&typed.ObjectMeta, namespaced, apivalidation.NameIsDNSSubdomain, at)
}

func nameAndAge(obj runtime.Object) []any {
	m, err := meta.Accessor(obj)
	if err != nil {
		return []any{"<unknown>", "<unknown>"}
	}
	return []any{m.GetName(), age(m.GetCreationTimestamp())}
}
