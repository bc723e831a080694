package gitops

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/cache"
)

// applying is a task of a source, and a cache to put objects in.
type applying struct {
	*task
	t *testing.T
}

func newApplying(t *testing.T) applying {
	g := &state.GitSource{}
	g.UID = "source"
	return applying{&task{source: g, cfg: &Config{Cache: cache.New(1, 1, nil), Conflicts: func(state.Key) []state.Conflict { return nil }}}, t}
}

// put stores an object with the source's mark, which it returns. An owner is "APIVERSION KIND NAME".
func (a applying) put(resource, namespace, name string, labels map[string]any, owners ...string) string {
	a.t.Helper()
	mark, refs := state.GitMark("source", resource, namespace, name), []any{}
	for _, owner := range owners {
		words := strings.Fields(owner)
		refs = append(refs, map[string]any{"apiVersion": words[0], "kind": words[1], "name": words[2], "uid": "any"})
	}
	all := map[string]any{state.GitLabel: mark}
	maps.Copy(all, labels)
	value := map[string]any{"metadata": map[string]any{"name": name, "uid": mark, "labels": all, "ownerReferences": refs}}
	key := cache.Key{Resource: resource, Namespace: namespace, Name: name}
	if err := a.cfg.Cache.Apply([]cache.Object{{Key: key, Token: 1, Source: cache.Decoded(value)}}, nil); err != nil {
		a.t.Fatal(err)
	}
	return mark
}

func TestWhatOwnsDataIsKnown(t *testing.T) {
	a := newApplying(t)
	a.put(state.Claims, "shop", "data", nil, "v1 ConfigMap near")
	a.put(state.ConfigMaps, "shop", "near", nil, "v1 Secret circle", "rbac.authorization.k8s.io/v1 ClusterRole far")
	a.put(state.Secrets, "shop", "circle", nil, "v1 ConfigMap near")
	a.put(state.ClusterRoles, "", "far", nil)
	a.put(state.ConfigMaps, "other", "near", nil)
	a.put(state.Secrets, "shop", "dependant", nil, "v1 ConfigMap near")
	a.put(state.Definitions, "", "databases.example.com", nil, "rbac.authorization.k8s.io/v1 ClusterRole operator")
	a.put(state.ClusterRoles, "", "operator", nil)
	const claim = "PersistentVolumeClaim shop/data"
	want := map[string]string{
		"shop/near": claim, "shop/circle": claim, "/far": claim, "other/near": "", "shop/dependant": "",
		"/operator": "CustomResourceDefinition databases.example.com", "shop/data": "lasts", "/databases.example.com": "lasts",
	}
	have := map[string]string{}
	objects, _ := a.applied()
	for _, o := range objects {
		if have[o.Namespace+"/"+o.Name] = o.Owns; o.Lasts {
			have[o.Namespace+"/"+o.Name] = "lasts"
		}
	}
	if !maps.Equal(have, want) {
		t.Errorf("have %v\nwant %v", have, want)
	}
}

func TestWhenACommitPrunesMost(t *testing.T) {
	for _, c := range []struct {
		had, keeps int
		want       string
	}{{2, 0, ""}, {3, 1, ""}, {6, 3, ""}, {3, 0, "3 of 3"}, {5, 2, "3 of 5"}, {20, 1, "19 of 20"}} {
		a := newApplying(t)
		var marks []string
		for i := range c.had {
			name, project := fmt.Sprint("o", i), map[string]any{defaults.ProjectLabel: "shop"}
			marks = append(marks, a.put(state.Deployments, "shop", name, project))
			a.put(state.Secrets, "shop", name, project) // neither these
			a.put(state.Claims, "shop", name, nil)      // nor these count
		}
		objects, _ := a.applied()
		got := prunesMost(a.cfg.Cache.Now(), objects, slices.Sorted(slices.Values(marks[:c.keeps])))
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("a commit that keeps %d of %d: %q, want %q", c.keeps, c.had, got, c.want)
		}
	}
}
