package images

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/runtime"
)

// TestRunsShareAPull: runs with the same credentials wait for one pull, and a refusal is repeated without asking again.
func TestRunsShareAPull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := 0
		s := pulls{of: map[string]*pull{}, begin: func(*pull) { begun++ }}
		join := func(what string, run runtime.RunID, want int, auths ...runtime.Auth) *pull {
			t.Helper()
			p, _ := s.join(run, "app:1", auths)
			if begun != want {
				t.Errorf("%s: %d pulls, want %d", what, begun, want)
			}
			return p
		}
		join("the first run", "a", 1)
		p := join("another run", "b", 1)
		p.err, p.ended = errors.New("denied"), time.Now()
		p.fail()
		close(p.done)
		join("right after a refusal", "c", 1)
		time.Sleep(pullBackoffFirst)
		join("after the back-off", "d", 2)
		join("with credentials", "e", 3, runtime.Auth{User: "ann"})
	})
}

func TestOnlyAnImageOfOneLiveNodeIsKept(t *testing.T) {
	view, objects := &core.View{}, cache.New(1, 1, nil)
	status := &state.NodeStatus{Runtime: "podman"}
	view.Members = []core.MemberView{ // sorted by name, as in every view
		{Name: "n1", State: "alive", Status: status},
		{Name: "n2", State: "alive", Status: status},
		{Name: "n3", State: "unreachable", Status: status},
	}
	for i, runs := range [][2]string{{"n2", "lonely"}, {"n3", "lonely"}, {"n1", "shared"}, {"n2", "shared"}, {"n1", "mine"}} {
		pod := map[string]any{
			"spec":   map[string]any{"nodeName": runs[0], "containers": []any{map[string]any{"name": "app", "image": runs[1]}}},
			"status": map[string]any{"containerStatuses": []any{map[string]any{"name": "app", "state": map[string]any{"running": map[string]any{}}}}},
		}
		key := cache.Key{Resource: state.Pods, Namespace: "default", Name: fmt.Sprint("p", i)}
		if err := objects.Apply([]cache.Object{{Key: key, Source: cache.Decoded(pod)}}, nil); err != nil {
			t.Fatal(err)
		}
	}
	f := New(Config{Node: "n1", View: func() *core.View { return view }, Cache: objects})
	if got := f.lonelyImages(); !slices.Equal(got, []lonelyImage{{ref: "lonely", node: "n2", among: "n1 n2", copies: 2}}) {
		t.Errorf("n1 would keep %+v", got)
	}
}
