package snapshot

import (
	"reflect"
	"testing"
)

// A volume that a user has written is found by the claim that is made anew: by name, as its UID is
// another one.
func TestRestoredVolumesKeepTheirClaims(t *testing.T) {
	ref := map[string]any{"namespace": "default", "name": "data", "uid": "old"}
	got := new(Restorer).reowned(map[string]any{"spec": map[string]any{"claimRef": ref, "storageClassName": "manual"}})
	want := map[string]any{"claimRef": map[string]any{"namespace": "default", "name": "data"}, "storageClassName": "manual"}
	if !reflect.DeepEqual(got["spec"], want) || ref["uid"] != "old" {
		t.Errorf("got %v of %v", got["spec"], ref)
	}
}

// An operator leaves alone what it does not own, so its objects keep their dependants.
func TestRestoredDependantsKeepTheirCustomOwners(t *testing.T) {
	r := new(Restorer)
	got := r.reowned(map[string]any{"metadata": map[string]any{"ownerReferences": []any{
		map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "name": "a", "uid": "1"},
		map[string]any{"apiVersion": "example.com/v1", "kind": "Database", "name": "b", "uid": "2"},
	}}})
	want := map[string]any{"ownerReferences": []any{
		map[string]any{"apiVersion": "example.com/v1", "kind": "Database", "name": "b", "uid": r.successor("2").String()},
	}}
	if !reflect.DeepEqual(got["metadata"], want) {
		t.Errorf("got %v", got["metadata"])
	}
}
