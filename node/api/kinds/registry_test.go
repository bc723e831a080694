package kinds

import (
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state"
)

func definition(resource, apiVersion, kind string) Definition {
	return Definition{Kind: state.Kind{Resource: resource, APIVersion: apiVersion, Kind: kind}}
}

func TestARegistryIsNeverChanged(t *testing.T) {
	widgets := definition("widgets.example.com", "example.com/v1", "Widget")
	before := slices.Collect(builtin.All())
	added, err := builtin.With(widgets)
	if err != nil {
		t.Fatal(err)
	}
	widgets.APIVersion = "example.com/v2"
	replaced, err := added.With(widgets)
	if err != nil {
		t.Fatal(err)
	}
	removed, err := replaced.Without(widgets.Resource)
	if err != nil {
		t.Fatal(err)
	}
	for r, want := range map[*Registry]string{builtin: "", added: "example.com/v1", replaced: "example.com/v2", removed: ""} {
		if have := r.Look(widgets.Resource).APIVersion; have != want {
			t.Errorf("Widgets are stored as %q, want %q", have, want)
		}
		for _, version := range []string{"v1", "v2"} {
			if served := r.Of("example.com", version, "widgets") != nil; served != (want == "example.com/"+version) {
				t.Errorf("%s is served: %t, in the set that has %q", version, served, want)
			}
		}
		if !slices.Equal(slices.Collect(r.All())[:len(before)], before) {
			t.Errorf("the set that has %q has other built-in rows", want)
		}
	}
}

func TestADefinitionWithBadNamesIsRefused(t *testing.T) {
	for want, d := range map[string]Definition{
		`the group "apps" is built in`:      definition("deployments.apps", "apps/v1", "Deployment"),
		`the group "" is built in`:          definition("widgets", "v1", "Widget"),
		`the group "holon.dev" is built in`: definition("slots.holon.dev", "holon.dev/v1", "Slot"),
		"must be widgets.example.com":       definition("widgets.example.org", "example.com/v1", "Widget"),
		`group "{x}"`:                       definition("widgets.{x}", "{x}/v1", "Widget"),
		`version ""`:                        definition("widgets.example.com", "example.com/", "Widget"),
		`plural "a/b"`:                      definition("a/b.example.com", "example.com/v1", "Widget"),
		`kind ""`:                           definition("widgets.example.com", "example.com/v1", ""),
		"both have the kind":                definition("locks.coordination.k8s.io", "coordination.k8s.io/v1", "Lease"),
	} {
		if _, err := builtin.With(d); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", d.Resource, err, want)
		}
	}
}

func TestOnlyDefinedKindsCanBeRemoved(t *testing.T) {
	for _, resource := range []string{state.Pods, state.Slots, "widgets.example.com"} {
		if _, err := builtin.Without(resource); err == nil {
			t.Errorf("%s was removed", resource)
		}
	}
	r, err := builtin.Without(state.Leases)
	if err != nil || r.Named("lease") != nil || r.Look(state.Leases).Shown() {
		t.Errorf("Leases are in a static table: %v", err)
	}
}

// A write edits the map, and then reads the object's resourceVersion as its precondition.
func TestTheMapOfAnUnstructuredObjectIsACopy(t *testing.T) {
	obj := &unstructured.Unstructured{}
	obj.SetResourceVersion("7")
	value, err := ToMap(obj)
	if err != nil {
		t.Fatal(err)
	}
	if clear(value["metadata"].(map[string]any)); obj.GetResourceVersion() != "7" {
		t.Errorf("the object has become %v", obj)
	}
}
