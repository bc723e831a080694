package owners

import (
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/node/api/kinds"
)

// Every kind that can be patched can be applied: its schema is there and knows
// each field that holon honours.
func TestEveryKindCanBeApplied(t *testing.T) {
	for k := range kinds.Builtin().All() {
		if !slices.Contains(k.Verbs, "patch") {
			continue
		}
		types := mergeTypesOf(builtinType(k))
		obj, err := kinds.ToMap(k.Make())
		check(t, err)
		if _, err := types.ObjectToTyped(&unstructured.Unstructured{Object: obj}); err != nil {
			t.Errorf("%s: %v", k.Kind, err)
		}
	}
	d := &appsv1.Deployment{}
	d.Spec.Template.Spec.Containers = []corev1.Container{{Name: "main", Env: []corev1.EnvVar{{Name: "A", Value: "1"}}}}
	obj, err := kinds.ToMap(d)
	check(t, err)
	merge := mergeTypesOf(builtinType(kinds.Builtin().Named("deployments.apps")))
	typed, err := merge.ObjectToTyped(&unstructured.Unstructured{Object: obj})
	check(t, err)
	set, err := typed.ToFieldSet()
	check(t, err)
	if text := set.String(); !strings.Contains(text, `containers[name="main"].env[name="A"].value`) {
		t.Errorf("the schema does not tell elements apart:\n%s", text)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
