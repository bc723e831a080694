package catalog

import (
	"maps"
	"testing"

	"holon/crdt/state"
	"holon/scheduler"
)

// TestNodesHaveTheLabelsOfTheKubelet, and what users write wins.
func TestNodesHaveTheLabelsOfTheKubelet(t *testing.T) {
	got := nodeLabels("n1", map[string]string{"disk": "ssd", "kubernetes.io/hostname": "other"}, &state.NodeStatus{OS: "linux", Arch: "arm64"})
	want := map[string]string{
		"kubernetes.io/hostname": "other", "kubernetes.io/os": "linux", "kubernetes.io/arch": "arm64",
		"beta.kubernetes.io/os": "linux", "beta.kubernetes.io/arch": "arm64", "disk": "ssd",
	}
	if !maps.Equal(got, want) {
		t.Errorf("the labels are %v, want %v", got, want)
	}
}

func TestOnlyItsStatusMakesANodeAWitness(t *testing.T) {
	got := nodeLabels("n1", map[string]string{scheduler.WitnessLabel: "false"}, &state.NodeStatus{Witness: true})
	if _, role := got[witnessRole]; !role || got[scheduler.WitnessLabel] != "true" {
		t.Errorf("a witness has the labels %v", got)
	}
	if got := nodeLabels("n1", map[string]string{scheduler.WitnessLabel: "true"}, &state.NodeStatus{}); got[scheduler.WitnessLabel] != "" {
		t.Errorf("another node has the labels %v", got)
	}
}
