package backup

import (
	"reflect"
	"testing"
)

// A volume that a user has written is found by the claim that is made anew: by name, as its UID is
// another one.
func TestRestoredVolumesKeepTheirClaims(t *testing.T) {
	ref := map[string]any{"namespace": "default", "name": "data", "uid": "old"}
	got := unowned(map[string]any{"spec": map[string]any{"claimRef": ref, "storageClassName": "manual"}})
	want := map[string]any{"claimRef": map[string]any{"namespace": "default", "name": "data"}, "storageClassName": "manual"}
	if !reflect.DeepEqual(got["spec"], want) || ref["uid"] != "old" {
		t.Errorf("got %v of %v", got["spec"], ref)
	}
}
