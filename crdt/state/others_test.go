package state

import (
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"holon/crdt"
)

// TestOthersKeepTheirConditions: what a controller that holon does not know has written stands
// beside what is derived, and never in its place.
func TestOthersKeepTheirConditions(t *testing.T) {
	key := MakeKey(Deployments, "default", "web")
	theirs := map[string]any{"type": "example.com/Backed-up", "status": "True", "reason": "Done", "lastTransitionTime": nil}
	written := map[string]any{"status": map[string]any{"replicas": int64(7), "conditions": []any{theirs, condition("Available", false, "No", "")}}}
	registers, err := builtin.Look(Deployments).KeptStatus(written)
	if err != nil || len(registers) != 1 {
		t.Fatalf("kept: %q, %v", registers, err)
	}
	w := &writer{replica: crdt.ReplicaID{1}}
	rec, err := w.stored(t, crdt.UID{7}, webObject).Set(crdt.UID{7}, w.next(), registers)
	if err != nil {
		t.Fatal(err)
	}
	web, err := DecodeWorkload(key, rec)
	if err != nil {
		t.Fatal(err)
	}
	status := DeploymentFace(web, Rollout{Counts: Counts{Wanted: 3, Placed: 3, Updated: 3, Ready: 3, Available: 3}})["status"].(map[string]any)
	list := status["conditions"].([]any)
	delete(theirs, "lastTransitionTime")
	if status["replicas"] != int64(3) || len(list) != 3 || !reflect.DeepEqual(list[2], theirs) || list[0].(map[string]any)["status"] != "True" {
		t.Errorf("status: %v", status)
	}
}

// TestEveryDerivedConditionIsKnown: one that is missing in the table would be stored when a
// controller sends back what it has read.
func TestEveryDerivedConditionIsKnown(t *testing.T) {
	files, err := filepath.Glob("testdata/faces/*.json")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	resources := map[any]string{}
	for _, k := range kinds {
		resources[k.Kind] = k.Resource
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		face, err := ReadKept(text)
		if err != nil {
			t.Fatal(err)
		}
		kept, err := builtin.Look(resources[face["kind"]]).KeptStatus(face)
		// Both holon and clients write these; the API stores them only if a client changes them.
		maps.DeleteFunc(kept, func(path string, _ []byte) bool {
			return path == "/status/reason" || path == "/status/message" || strings.HasPrefix(path, "/status/capacity/")
		})
		if err != nil || len(kept) > 0 {
			t.Errorf("%s: %q %v", file, kept, err)
		}
	}
}
