package fields

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state/valid"
)

// words are the warnings of a review.
type words []string

func (w *words) add(format string, args ...any) { *w = append(*w, fmt.Sprintf(format, args...)) }

func valueOf(t *testing.T, obj runtime.Object) map[string]any {
	t.Helper()
	value, err := runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
	if err != nil {
		t.Fatal(err)
	}
	return value
}

// leaves are types that are one value to clients.
var leaves = []string{"resource.Quantity", "intstr.IntOrString", "v1.Time", "v1.MicroTime", "v1.FieldsV1"}

// unclassified walks a Go type along a table and returns the fields that the
// table does not classify; seen collects the entries that it meets.
func unclassified(t reflect.Type, path string, table Table, seen map[string]bool) []string {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		if t.Kind() == reflect.Slice {
			path += "[]"
		}
		t = t.Elem()
	}
	if t.Kind() == reflect.Map {
		if t.Elem().Kind() == reflect.Struct {
			return unclassifiedKeys(path, table, seen)
		}
		return nil
	}
	if t.Kind() != reflect.Struct || slices.Contains(leaves, t.String()) {
		return nil
	}
	var missing []string
	for i := range t.NumField() {
		f := t.Field(i)
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name == "" { // inlined
			missing = append(missing, unclassified(f.Type, path, table, seen)...)
			continue
		}
		at := strings.TrimPrefix(path+"."+name, ".")
		rule, known := table[at]
		seen[at] = true
		switch {
		case !known:
			missing = append(missing, at)
		case rule.handling == honoured:
			missing = append(missing, unclassified(f.Type, at, table, seen)...)
		case rule.handling != filled && rule.why == "":
			missing = append(missing, at+" (without a reason)")
		}
	}
	return missing
}

// unclassifiedKeys wants a rule for the keys that no rule names.
func unclassifiedKeys(path string, table Table, seen map[string]bool) []string {
	for p := range table {
		if strings.HasPrefix(p, path+".") {
			seen[p] = true
		}
	}
	if _, known := table[path+".*"]; !known {
		return []string{path + ".*"}
	}
	return nil
}

var fieldTables = map[string]struct {
	object any
	table  Table
}{
	"Pod":        {corev1.Pod{}, Pod},
	"Deployment": {appsv1.Deployment{}, Deployment},
	"ConfigMap":  {corev1.ConfigMap{}, ConfigMap},
	"Secret":     {corev1.Secret{}, Secret},
	"Namespace":  {corev1.Namespace{}, Namespace},
	"Node":       {corev1.Node{}, Node},
	"Service":    {corev1.Service{}, Service},
	"Endpoints":  {corev1.Endpoints{}, Endpoints},

	"EndpointSlice": {discoveryv1.EndpointSlice{}, EndpointSlice},

	"ServiceAccount": {corev1.ServiceAccount{}, ServiceAccount},

	"HorizontalPodAutoscaler":        {autoscalingv2.HorizontalPodAutoscaler{}, Autoscaler},
	"HorizontalPodAutoscaler, older": {autoscalingv1.HorizontalPodAutoscaler{}, OldAutoscaler},
}

func TestEveryFieldIsClassified(t *testing.T) {
	for name, c := range fieldTables {
		seen := map[string]bool{}
		if missing := unclassified(reflect.TypeOf(c.object), "", c.table, seen); len(missing) > 0 {
			t.Errorf("%s: these fields would be dropped in silence: %s", name, strings.Join(missing, ", "))
		}
		for path := range c.table {
			if !seen[path] {
				t.Errorf("%s: the table names %s, which no type has", name, path)
			}
		}
	}
}

// A checker that misses nothing when a row is gone is no checker.
func TestTheWalkFindsEveryMissingRow(t *testing.T) {
	for name, c := range fieldTables {
		for path, rule := range c.table {
			parent := path[:max(strings.LastIndex(path, "."), 0)]
			if _, wild := c.table[parent+".*"]; wild && !strings.HasSuffix(path, ".*") {
				continue // covered by the rule for all keys
			}
			broken := merged(c.table)
			delete(broken, path)
			missing := unclassified(reflect.TypeOf(c.object), "", broken, map[string]bool{})
			if !slices.Contains(missing, path) {
				t.Errorf("%s without %s (%d): the walk finds %v", name, path, rule.handling, missing)
			}
		}
	}
}

// fill sets every field of a type to something that is not zero.
func fill(v reflect.Value, depth int) {
	if depth > 12 {
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), depth+1)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), depth+1)
	case reflect.Struct:
		if slices.Contains(leaves, v.Type().String()) {
			return
		}
		for i := range v.NumField() {
			fill(v.Field(i), depth+1)
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		switch key := reflect.ValueOf("x").Convert(v.Type().Key()); v.Type().Elem() {
		case reflect.TypeFor[string]():
			v.SetMapIndex(key, reflect.ValueOf("x"))
		case reflect.TypeFor[resource.Quantity]():
			v.SetMapIndex(key, reflect.ValueOf(resource.MustParse("1")))
		}
	case reflect.String:
		v.SetString("x")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int32, reflect.Int64:
		v.SetInt(3)
	case reflect.Uint8:
		v.SetUint(3)
	}
}

// A pod with every field set hears about each field that has no effect.
func TestNothingIsDroppedInSilence(t *testing.T) {
	pod := &corev1.Pod{}
	fill(reflect.ValueOf(&pod.Spec).Elem(), 0)
	var heard words
	errs := Pod.Review(valueOf(t, pod), heard.add)
	said := fmt.Sprint(errs, heard)
	for path, rule := range Pod {
		if rule.handling != warned && rule.handling != refused || strings.HasPrefix(path, "metadata") || strings.Contains(path, "resources.") {
			continue
		}
		if slices.Contains(rule.harmless, any(true)) {
			continue // true is what happens anyway
		}
		if shown := strings.ReplaceAll(path, "[]", "[0]"); !strings.Contains(said, shown+":") {
			t.Errorf("nothing is said about %s", shown)
		}
	}
}

func TestHarmlessValuesNeedNoWord(t *testing.T) {
	pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "a", Image: "b:1"}}}}
	valid.DefaultPod(pod)
	var heard words
	if errs := Pod.Review(valueOf(t, pod), heard.add); len(errs)+len(heard) > 0 {
		t.Errorf("defaults are objected to: %v %v", errs, heard)
	}
}
