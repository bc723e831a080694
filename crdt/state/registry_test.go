package state

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"holon/crdt/state/schema"
)

func widgets() *Kind {
	scalar := &schema.Type{Kind: schema.Scalar}
	return &Kind{
		Resource: "widgets.example.com", APIVersion: "example.com/v1", Kind: "Widget", Source: Stored, Reader: Anybody,
		Status: true, WholeStatus: true,
		Schema: schema.NewResource(map[string]*schema.Type{"spec": schema.NewStruct(map[string]*schema.Type{
			"parts": schema.NewCollection(schema.ListMap, schema.NewStruct(map[string]*schema.Type{"name": scalar, "size": scalar}), "name"),
			"tags":  schema.NewCollection(schema.Set, scalar),
			"pins":  schema.NewCollection(schema.Map, &schema.Type{Kind: schema.Atomic}),
		})}),
	}
}

func TestARegistryKnowsTheRowsThatItWasGiven(t *testing.T) {
	w := widgets()
	r, err := NewRegistry(append(slices.Collect(builtin.All()), w)...)
	if err != nil {
		t.Fatal(err)
	}
	owner := Owner{APIVersion: "example.com/v2", Kind: "Widget", Name: "a"}
	key := MakeKey(w.Resource, "team", "a")
	if r.Of(key) != w || r.OwnerKey(owner, "team") != key || !slices.Contains(r.InNamespaces(), w.Resource) {
		t.Errorf("row %+v, owner %q, namespaced %v", r.Of(key), r.OwnerKey(owner, "team"), r.InNamespaces())
	}
	if builtin.Of(key).Shown() || builtin.OwnerKey(owner, "team") != "" || slices.Contains(builtin.InNamespaces(), w.Resource) {
		t.Error("building another registry has changed the built-in one")
	}
	sameKind := *w
	sameKind.Resource = "gadgets.example.com"
	for want, other := range map[string]*Kind{"defined twice": w, "both have the kind": &sameKind} {
		if _, err := NewRegistry(w, other); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

func TestARowDecidesHowItsObjectsAreStored(t *testing.T) {
	object := map[string]any{
		"metadata": map[string]any{"finalizers": []any{"f"}},
		"spec": map[string]any{
			"parts": []any{map[string]any{"name": "a", "size": int64(1)}}, "tags": []any{"x"}, "pins": map[string]any{"p": map[string]any{"q": true}},
		},
	}
	status := map[string]any{"status": map[string]any{"phase": "Up", "conditions": []any{map[string]any{"type": "Ready"}}}}
	check := func(registers map[string][]byte, err error, want map[string]string) {
		t.Helper()
		have := map[string]string{}
		for path, value := range registers {
			have[path] = string(value)
		}
		if err != nil || !reflect.DeepEqual(have, want) {
			t.Errorf("registers %v, want %v: %v", have, want, err)
		}
	}
	registers, err := widgets().Flatten(object)
	check(registers, err, map[string]string{
		`/metadata/finalizers/[="f"]`: `"f"`, `/spec/parts/[name="a"]`: `{}`, `/spec/parts/[name="a"]/size`: `1`,
		`/spec/tags/[="x"]`: `"x"`, `/spec/pins/p`: `{"q":true}`,
	})
	registers, err = widgets().KeptStatus(status)
	check(registers, err, map[string]string{"/status": `{"conditions":[{"type":"Ready"}],"phase":"Up"}`})
}

// The released ViewFlat has no row, and finds apiVersion and kind by the key.
func TestAFlatWithoutARowShowsItsKind(t *testing.T) {
	flat, _ := ViewFlat(nil)
	text, err := flat.AppendJSON(nil, MakeKey(Leases, "team", "a"), "")
	if want := `{"apiVersion":"coordination.k8s.io/v1","kind":"Lease",`; err != nil || !strings.HasPrefix(string(text), want) {
		t.Errorf("%s, want %s...: %v", text, want, err)
	}
}
