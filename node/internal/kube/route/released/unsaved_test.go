package released

import (
	"fmt"
	"testing"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
)

func TestUnsavedNamesLibrariesAndHostPaths(t *testing.T) {
	claim := func(name, path, mode string) cache.Object {
		notes := map[string]any{state.SelectedNode: "n1", state.PathAnnotation: path, valid.BackupModeAnnotation: mode}
		return cache.Object{Key: cache.Key{Resource: state.Claims, Namespace: "shop", Name: name}, Source: cache.Decoded{"metadata": map[string]any{"annotations": notes}}}
	}
	pod := func(name, node string, paths ...string) cache.Object {
		var volumes []any
		for _, path := range paths {
			volumes = append(volumes, map[string]any{"hostPath": map[string]any{"path": path}})
		}
		return cache.Object{Key: cache.Key{Resource: state.Pods, Namespace: "shop", Name: name}, Source: cache.Decoded{"spec": map[string]any{"nodeName": node, "volumes": volumes}}}
	}
	c := cache.New(1, 1, nil)
	check(t, c.Apply([]cache.Object{
		claim("db", "/srv/db", "freeze"), claim("films", "/mnt/films", "none"),
		pod("a", "n1", "/srv/db/dumps", "/srv/dbx", "/etc/localtime", "/var/run/docker.sock"), pod("b", "n1", "/srv/dbx/"), pod("c", "n2", "/srv/db"),
	}, nil))
	const want = "[{shop n1 /mnt/films films } {shop n2 /srv/db  c} {shop n1 /srv/dbx  a}]"
	if got := fmt.Sprint(Unsaved(c.Now())); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
