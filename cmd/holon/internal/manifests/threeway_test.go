package manifests

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"holon/cmd/holon/client"
)

// object reads a manifest of one object.
func object(t *testing.T, text string) *unstructured.Unstructured {
	t.Helper()
	data, err := yaml.YAMLToJSONStrict([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	var u unstructured.Unstructured
	if err := u.UnmarshalJSON(data); err != nil {
		t.Fatal(err)
	}
	return &u
}

const webManifest = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: default}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: web:1
        env: [{name: A, value: "1"}, {name: B, value: "2"}]
`

// stored is what a server holds after an apply: the object with its annotation,
// with a default and somebody else's changes.
func stored(t *testing.T, manifest string, change func(*unstructured.Unstructured)) *unstructured.Unstructured {
	t.Helper()
	u := applied(t, manifest)
	u.SetResourceVersion("7")
	if change != nil {
		change(u)
	}
	return u
}

func applied(t *testing.T, manifest string) *unstructured.Unstructured {
	t.Helper()
	u, err := withLastApplied(object(t, manifest))
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// after applies a manifest to what is there, as a server would do with the patch.
func after(t *testing.T, kind, manifest string, current *unstructured.Unstructured) *unstructured.Unstructured {
	t.Helper()
	next, patch, err := threeWay(client.MustResource(kind), applied(t, manifest), current)
	if err != nil {
		t.Fatal(err)
	}
	text, doc := mustJSON(t, patch), mustJSON(t, current.Object)
	merged, err := jsonpatch.MergePatch(doc, text)
	if err != nil {
		t.Fatal(err)
	}
	if !jsonpatch.Equal(merged, mustJSON(t, next.Object)) {
		t.Errorf("the patch %s\nmakes %s\nand not %s", text, merged, mustJSON(t, next.Object))
	}
	return next
}

func mustJSON(t *testing.T, value any) []byte {
	t.Helper()
	text, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestApplyOfTheSameChangesNothing(t *testing.T) {
	current := stored(t, webManifest, func(u *unstructured.Unstructured) {
		// A default of the server and another user's label.
		_ = unstructured.SetNestedField(u.Object, int64(600), "spec", "progressDeadlineSeconds")
		u.SetLabels(map[string]string{"owner": "somebody"})
	})
	saved := webManifest + "status: {replicas: 2}\n"
	saved = strings.Replace(saved, "{name: web, namespace: default}", "{name: web, namespace: default, creationTimestamp: null, generation: 3}", 1)
	for _, manifest := range []string{webManifest, saved} {
		next := after(t, "deploy", manifest, current)
		next.SetAnnotations(current.GetAnnotations()) // which has the text itself
		if !reflect.DeepEqual(next.Object, current.Object) {
			t.Errorf("%s\nmakes %s", manifest, mustJSON(t, next.Object))
		}
	}
}

func TestApplyKeepsOthersAndRemovesOwn(t *testing.T) {
	current := stored(t, webManifest, func(u *unstructured.Unstructured) {
		u.SetLabels(map[string]string{"owner": "somebody"})
		containers, _, _ := unstructured.NestedSlice(u.Object, "spec", "template", "spec", "containers")
		containers = append(containers, map[string]any{"name": "sidecar", "image": "side:1"})
		_ = unstructured.SetNestedSlice(u.Object, containers, "spec", "template", "spec", "containers")
	})
	next := strings.Replace(webManifest, "web:1", "web:2", 1)
	next = strings.Replace(next, `{name: A, value: "1"}, `, "", 1)
	merged := string(mustJSON(t, after(t, "deploy", next, current).Object))
	for text, want := range map[string]bool{
		`"owner":"somebody"`: true, // another user's label stays
		`"image":"side:1"`:   true, // and the container that somebody added
		`"image":"web:2"`:    true,
		`{"name":"A"`:        false, // ours, and gone from the file
		`{"name":"B"`:        true,
	} {
		// The annotation quotes its quotes, so it cannot match.
		if strings.Contains(merged, text) != want {
			t.Errorf("merged object has %s: %v, want %v\n%s", text, !want, want, merged)
		}
	}
}

func TestApplyOverAnObjectThatWasCreatedOtherwise(t *testing.T) {
	_, patch, err := threeWay(client.MustResource("deploy"), applied(t, webManifest), object(t, webManifest))
	if text := string(mustJSON(t, patch)); err != nil || len(patch) != 1 || !strings.HasPrefix(text, `{"metadata":{"annotations":{`) {
		t.Errorf("the patch should add the annotation only: %s, %v", text, err)
	}
}

func TestKindsWithoutATypeMergeAsJSON(t *testing.T) {
	r := client.Resource{Group: "example.org", Version: "v1", Plural: "things", Singular: "thing", Kind: "Thing"}
	thing := "apiVersion: example.org/v1\nkind: Thing\nmetadata: {name: x}\nspec: {a: 1, b: 2, c: [{name: a}]}\n"
	next := strings.Replace(thing, ", b: 2, c: [{name: a}]", ", c: [{name: b}]", 1)
	_, patch, err := threeWay(r, applied(t, next), applied(t, thing))
	if text := string(mustJSON(t, patch)); err != nil || !strings.Contains(text, `"spec":{"b":null,"c":[{"name":"b"}]}`) {
		t.Errorf("patch %s, %v", text, err)
	}
}

// A patch that replaces a list is made of one version of it, and no other may be meant.
func TestOnlyPatchesOfListsNameAVersion(t *testing.T) {
	current := stored(t, webManifest, nil)
	for change, want := range map[[2]string]bool{{"replicas: 2", "replicas: 3"}: false, {"web:1", "web:2"}: true} {
		_, patch, err := threeWay(client.MustResource("deploy"), applied(t, strings.Replace(webManifest, change[0], change[1], 1)), current)
		if text := string(mustJSON(t, patch)); err != nil || strings.Contains(text, `"resourceVersion":"7"`) != want {
			t.Errorf("%v: patch %s, %v", change, text, err)
		}
	}
}

func TestUnknownFieldsAreNamedByPath(t *testing.T) {
	bad := strings.Replace(webManifest, "image: web:1", "imag: web:1", 1)
	err := unknownFields(client.MustResource("deploy").NewObject(), object(t, bad))
	if err == nil || !strings.Contains(err.Error(), `"spec.template.spec.containers[0].imag"`) {
		t.Errorf("err = %v", err)
	}
	if err := unknownFields(client.MustResource("deploy").NewObject(), object(t, webManifest)); err != nil {
		t.Error(err)
	}
	wrong := strings.Replace(webManifest, "replicas: 2", "replicas: many", 1)
	if err := unknownFields(client.MustResource("deploy").NewObject(), object(t, wrong)); err == nil {
		t.Error("a text was taken for a number")
	}
}
