package ownmount

import (
	"context"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/runtime"
)

func TestAVolumeNeedsTheMountThatItWasOn(t *testing.T) {
	var points []string
	g := &Guard{Node: "n1", Cache: cache.New(1, 1, nil), points: func() ([]string, error) { return append(points, "/", "/no/di"), nil }}
	key, writes := cache.Key{Resource: state.Volumes, Name: "photos"}, 0
	g.Mutate = func(_ context.Context, m holonv1.Mutation) (cache.Object, error) {
		writes++
		return cache.Object{}, g.Cache.Apply([]cache.Object{{Key: key, Source: cache.Decoded(m.New)}}, nil)
	}
	unannotated := func() {
		if _, err := g.Mutate(t.Context(), holonv1.Mutation{New: map[string]any{"metadata": map[string]any{"name": "photos"}}}); err != nil {
			t.Fatal(err)
		}
		writes = 0
	}
	pod := &runtime.Spec{Volumes: []runtime.Volume{{Name: "v", Claim: "photos", HostPath: &runtime.HostPath{Path: "/no/disk/photos"}}}}
	expect := func(refused bool, wantWrites int, mounted ...string) {
		t.Helper()
		points = mounted
		err := g.CheckPod(t.Context(), pod)
		if (err != nil) != refused || writes != wantWrites || refused && (runtime.KindOf(err) != runtime.BadMount || !strings.Contains(err.Error(), "not mounted at /no/disk.")) {
			t.Fatalf("with %q: %v after %d writes", mounted, err, writes)
		}
	}
	unannotated()
	expect(false, 0)
	expect(false, 1, "/no", "/no/disk")
	expect(true, 1, "/no")
	expect(false, 1, "/no", "/no/disk")
	g.Node = "n2" // where the next claim may start
	expect(false, 1)
	g.Node = "n1"
	unannotated()
	expect(false, 0)
}
