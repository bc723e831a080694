//go:build remote

package podman

import (
	"testing"

	"holon/runtime"
)

func TestWorthListing(t *testing.T) {
	cfg := Config{Cluster: "c", Node: "n1"}
	own, foreign := cfg.podLabels(runtime.Spec{ID: "a"}), Config{Cluster: "c", Node: "n2"}.podLabels(runtime.Spec{ID: "b"})
	for action, want := range map[string]bool{"create": false, "init": false, "start": true, "died": true, "remove": true, "unknown": true} {
		if cfg.worthListing(action, own) != want || cfg.worthListing(action, nil) != want {
			t.Errorf("%s: want %v", action, want)
		}
		if cfg.worthListing(action, foreign) {
			t.Errorf("%s of another node's pod causes a listing", action)
		}
	}
}
