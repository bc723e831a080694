package catalog

import (
	"maps"
	"testing"

	"holon/crdt/state"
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
