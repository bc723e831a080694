package manifests

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state"
)

// placeholder also matches $${NAME}, which stands for the text ${NAME}.
var placeholder = regexp.MustCompile(`\$?\$\{([A-Za-z_]\w*)\}`)

// filler puts a source's values into its manifests. It works on parsed objects, so no value can add a field or an object.
type filler struct {
	values map[string]string
	added  int             // bytes, in all manifests
	unset  map[string]bool // names without a value whose placeholder is a whole string, and so hardly part of a script
}

// fill fails if the object needs a value that the source lacks.
func (f *filler) fill(o *unstructured.Unstructured) error {
	needed, declared, err := unstructured.NestedString(o.Object, "metadata", "annotations", state.GitValuesAnnotation)
	if _, there, _ := unstructured.NestedFieldNoCopy(o.Object, "metadata", "annotations", state.GitValuesAnnotation); there && err != nil {
		return fmt.Errorf("the annotation %s must be a string of names with commas", state.GitValuesAnnotation)
	}
	names := strings.FieldsFunc(needed, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
	if missing := slices.DeleteFunc(names, func(name string) bool { _, set := f.values[name]; return set }); len(missing) > 0 {
		return fmt.Errorf("this cluster has no value for %s; set it with --set NAME=VALUE, or for a release with 'holon site set' on the hub", strings.Join(missing, ", "))
	}
	if declared { // it has done its work, and the API would warn that it has no effect
		unstructured.RemoveNestedField(o.Object, "metadata", "annotations", state.GitValuesAnnotation)
	}
	if f.values == nil {
		return nil
	}
	if f.walk(o.Object); f.added > checkoutBytesMax {
		return fmt.Errorf("the values add more than %d MiB to the manifests", checkoutBytesMax>>20)
	}
	return nil
}

func (f *filler) walk(value any) any {
	switch v := value.(type) {
	case map[string]any:
		for key, inner := range v {
			v[key] = f.walk(inner)
		}
	case []any:
		for i, inner := range v {
			v[i] = f.walk(inner)
		}
	case string:
		return f.text(v)
	}
	return value
}

func (f *filler) text(text string) string {
	return placeholder.ReplaceAllStringFunc(text, func(found string) string {
		name, escaped := strings.Trim(found, "${}"), strings.HasPrefix(found, "$$")
		value, set := f.values[name]
		switch {
		case !set && !escaped && found == text:
			f.unset[name] = true
		case set && escaped:
			return found[1:]
		case set && f.added <= checkoutBytesMax:
			f.added += len(value)
			return value
		}
		return found
	})
}

// doubt is a warning of the placeholders that were probably meant to get a value; empty: there are none.
func (f *filler) doubt() string {
	if len(f.unset) == 0 {
		return ""
	}
	return "${" + strings.Join(slices.Sorted(maps.Keys(f.unset)), "}, ${") + "} stays as it is, because this cluster has no such value; " +
		"to refuse such a commit, list the name in the annotation " + state.GitValuesAnnotation
}
