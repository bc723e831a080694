package state

import (
	"strings"
	"testing"
)

// TestEachKindIsWhole: a kind that is in the table is known wherever it has to be.
func TestEachKindIsWhole(t *testing.T) {
	rows := map[string]bool{}
	for k := range builtin.All() {
		own := strings.HasSuffix(k.Resource, ".holon.dev") || k.Resource == VolumeSnapshots || k.Resource == Definitions // its Go type is not of k8s.io/api
		ruled := k.Rules.New != nil
		_, decoded := decoders[k.Resource]
		for what, wrong := range map[string]bool{
			"stands twice":  rows[k.Resource],
			"has no source": k.Source == 0,
			"has a kind and no apiVersion, or the other way": (k.Kind == "") != (k.APIVersion == ""),
			"is shown nowhere, and not holon's own":          !k.Shown() && !own,
			"is stored and has no reader, or the other way":  (k.Source == Stored) != (k.Reader != 0),
			"is planned by and has no decoder in check.go":   k.Reader > Anybody && !decoded,
			"has no rules in crdt/state/valid":               k.Source == Stored && k.Shown() && !own && !ruled,
			"has no fields in crdt/state/schema":             k.Source == Stored && k.Shown() && !own && k.Schema == nil,
		} {
			if wrong {
				t.Errorf("%s %s", k.Resource, what)
			}
		}
		rows[k.Resource] = true
	}
	for resource := range decoders {
		if !rows[resource] {
			t.Errorf("%s has a decoder and no row", resource)
		}
	}
}
