package manifests

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/util/jsonmergepatch"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"pgregory.net/rapid"

	"holon/crdt/state/schema"
)

// The oracle here is the code by which kubectl applies a manifest, and the API server its patch. holon differs on purpose in
// the ways that TestReapply shows:
//
//   - Elements of a list are told apart by all their keys and by a count, and a probe or a variable has one source. The
//     objects below have no two ports of one number, no variable twice, and one kind of probe and of variable.
//   - A map or list that a manifest drops keeps what others have put there. So kubectl is given it empty: see emptied.
//   - An element of others stays behind the one that it followed. So their places are not compared: see normal.
//
// Others remove nothing here. If they have removed a container of which the manifest drops a port, kubectl makes a port of the
// directive that was to delete it.

// rounds multiplies rapid's hundred cases.
const rounds = 10

// A shape draws a part of an object. Few values, so that the three objects of a merge have much in common.
type shape func(*rapid.T) any

func oneOf(values ...any) shape {
	return func(t *rapid.T) any { return rapid.SampledFrom(values).Draw(t, "value") }
}

// someOf has each of its fields or not.
func someOf(fields map[string]shape) shape {
	return func(t *rapid.T) any {
		o := map[string]any{}
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			if rapid.IntRange(0, 3).Draw(t, name) > 0 {
				o[name] = fields[name](t)
			}
		}
		return o
	}
}

// listOf has an element for some of the keys, in any order.
func listOf(key string, element shape, keys ...any) shape {
	return func(t *rapid.T) any {
		list := rapid.SliceOfNDistinct(rapid.SampledFrom(keys), 1, len(keys), rapid.ID).Draw(t, key)
		for i := range list {
			if element != nil {
				o := maps.Clone(element(t).(map[string]any))
				o[key], list[i] = list[i], o
			}
		}
		return list
	}
}

func within(name string, inner shape) shape {
	return func(t *rapid.T) any { return map[string]any{name: inner(t)} }
}

func either(shapes ...shape) shape {
	return func(t *rapid.T) any { return shapes[rapid.IntRange(0, len(shapes)-1).Draw(t, "either")](t) }
}

var (
	someWord, someNumber = oneOf("1", "2"), oneOf(1.0, 2.0)
	someMap, someList    = someOf(map[string]shape{"a": someWord, "b": someWord}), listOf("", nil, "a", "b")

	someContainer = someOf(map[string]shape{
		"image": someWord, "args": someList,
		"env":           listOf("name", within("value", someWord), "A", "B", "C"),
		"ports":         listOf("containerPort", someOf(map[string]shape{"name": someWord}), 80.0, 443.0),
		"volumeMounts":  listOf("mountPath", within("name", someWord), "/a", "/b"),
		"resources":     someOf(map[string]shape{"limits": someMap, "requests": someMap}),
		"livenessProbe": within("exec", within("command", someList)),
	})
	someDeployment = someOf(map[string]shape{
		"metadata": someOf(map[string]shape{"labels": someMap, "finalizers": someList}),
		"spec": someOf(map[string]shape{
			"replicas": someNumber,
			"strategy": oneOf(map[string]any{"type": "Recreate"}, map[string]any{"type": "RollingUpdate", "rollingUpdate": map[string]any{"maxSurge": 1.0}}),
			"template": within("spec", someOf(map[string]shape{
				"containers":   listOf("name", someContainer, "a", "b", "c"),
				"nodeSelector": someMap,
				"tolerations":  listOf("key", within("value", someWord), "a", "b"),
				"volumes":      listOf("name", either(within("emptyDir", someOf(nil)), within("configMap", within("name", someWord))), "a", "b"),
			})),
		}),
	})
)

// emptied is now, with an empty map or list with keys for each that it has dropped since was.
func emptied(of *schema.Type, was, now any) any {
	switch now := now.(type) {
	case map[string]any:
		before, _ := was.(map[string]any)
		out := map[string]any{}
		for name := range before {
			if field := of.Field(name); field.Elem() != nil && field.Kind != schema.Map {
				out[name] = []any{}
			} else if field != nil && field.Kind == schema.Map {
				out[name] = map[string]any{}
			}
		}
		for name, value := range now {
			out[name] = emptied(of.Field(name), before[name], value)
		}
		return out
	case []any:
		before, _ := was.([]any)
		had, out := byName(of, before), slices.Clone(now)
		for i, name := range elementNames(of, now) {
			out[i] = emptied(of.Elem(), had[name], now[i])
		}
		return out
	}
	return now
}

// normal drops what is empty, and the directives of a patch that found nothing to act on, as decoding on the server does. In a
// list with keys it moves the elements that now lacks to the end, and sorts them. A set has no order, and is sorted whole.
func normal(t *rapid.T, of *schema.Type, now, value any) any {
	switch value := value.(type) {
	case map[string]any:
		said, _ := now.(map[string]any)
		out := map[string]any{}
		for name, field := range value {
			out[name] = normal(t, of.Field(name), said[name], field)
			if text := string(textOf(t, out[name])); text == "{}" || text == "[]" || text == "null" || name[0] == '$' {
				delete(out, name)
			}
		}
		return out
	case []any:
		if of.Elem() == nil {
			return value
		}
		list, _ := now.([]any)
		said, ours, others := byName(of, list), []any{}, []any{}
		for i, name := range elementNames(of, value) {
			if element := normal(t, of.Elem(), said[name], value[i]); said[name] != nil && of.Kind != schema.Set {
				ours = append(ours, element)
			} else {
				others = append(others, element)
			}
		}
		slices.SortFunc(others, func(a, b any) int { return cmp.Compare(string(textOf(t, a)), string(textOf(t, b))) })
		return append(ours, others...)
	}
	return value
}

func textOf(t *rapid.T, value any) []byte { return must(json.Marshal(value))(t) }

func must(text []byte, err error) func(*rapid.T) []byte {
	return func(t *rapid.T) []byte {
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
}

// checkMerge compares reapply with kubectl's way for one kind.
func checkMerge(t *testing.T, of *schema.Type, kubectl func(t *rapid.T, was, now, live []byte) []byte) {
	rapid.Check(t, func(t *rapid.T) {
		for range rounds {
			was, now := someDeployment(t), someDeployment(t)
			live := reapply(of, nil, someDeployment(t), was) // others have added and changed things
			var theirs any
			if err := json.Unmarshal(kubectl(t, textOf(t, was), textOf(t, emptied(of, was, now)), textOf(t, live)), &theirs); err != nil {
				t.Fatal(err)
			}
			got, want := textOf(t, normal(t, of, now, reapply(of, was, now, live))), textOf(t, normal(t, of, now, theirs))
			if string(got) != string(want) {
				t.Fatalf("\n    was %s\n    now %s\n   live %s\n  holon %s\nkubectl %s", textOf(t, was), textOf(t, now), textOf(t, live), got, want)
			}
		}
	})
}

func TestBuiltInKindsMergeAsWithKubectl(t *testing.T) {
	meta, err := strategicpatch.NewPatchMetaFromStruct(appsv1.Deployment{})
	if err != nil {
		t.Fatal(err)
	}
	checkMerge(t, schema.Of("deployments.apps"), func(t *rapid.T, was, now, live []byte) []byte {
		patch := must(strategicpatch.CreateThreeWayMergePatch(was, now, live, meta, true))(t)
		return must(strategicpatch.StrategicMergePatchUsingLookupPatchMeta(live, patch, meta))(t)
	})
}

func TestKindsWithoutATypeMergeAsWithKubectl(t *testing.T) {
	checkMerge(t, nil, func(t *rapid.T, was, now, live []byte) []byte {
		patch := must(jsonmergepatch.CreateThreeWayJSONMergePatch(was, now, live))(t)
		return must(jsonpatch.MergePatch(live, patch))(t)
	})
}
