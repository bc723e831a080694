package gitops

import (
	"fmt"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/internal/gitops/plan"
)

func TestValuesFollowTheirConfigMap(t *testing.T) {
	a := newApplying(t)
	a.source.Namespace, a.source.Spec = "ns", state.GitSourceSpec{ValuesFrom: "site", Values: &state.GitValues{"A": "own"}}
	seen := map[string]bool{}
	for i, c := range []struct {
		value map[string]any
		want  string
	}{
		{nil, "there is no ConfigMap site"},
		{map[string]any{"data": map[string]any{"A": "1", "B": "2"}}, "map[A:own B:2]"},
		{map[string]any{"data": map[string]any{"B": "3"}}, "map[A:own B:3]"},
		{map[string]any{"data": map[string]any{"app.conf": ""}}, `the name "app.conf"`},
		{map[string]any{"binaryData": map[string]any{"B": "AA=="}}, "binaryData"},
	} {
		if c.value != nil {
			o := cache.Object{Key: cache.Key{Resource: state.ConfigMaps, Namespace: "ns", Name: "site"}, Token: uint64(i), Source: cache.Decoded(c.value)}
			if err := a.cfg.Cache.Apply([]cache.Object{o}, nil); err != nil {
				t.Fatal(err)
			}
		}
		v := a.values.refreshed(a.cfg.Cache.Now(), a.source)
		if got := fmt.Sprint(v.all, v.err); !strings.Contains(got, c.want) || seen[v.digest] || v.refreshed(a.cfg.Cache.Now(), a.source) != v {
			t.Errorf("got %s with the digest %s, want %s", got, v.digest, c.want)
		}
		a.values, seen[v.digest] = v, true
	}
}

// The task is as after a reboot, without a checkout. Its URL and its Secret would each fail any attempt to ask.
func TestAnAppliedCommitNeedsNoRepository(t *testing.T) {
	a, commit := newApplying(t), state.GitCommit{ID: strings.Repeat("1", 40)}
	spec := &a.source.Spec
	spec.Commit, spec.SecretName, a.values = commit.ID, "gone", &values{}
	a.source.Status.Nodes = map[string]state.GitReport{"n1": {Run: state.GitRun{Began: 1, Line: spec.Line(), Spec: spec.Digest(), Commit: commit}}}
	if sight := a.look(t.Context(), &plan.Look{Known: commit}); sight.Reason != "" || sight.Head.ID != commit.ID {
		t.Fatalf("got %+v", sight)
	}
	if sight := a.look(t.Context(), &plan.Look{}); sight.Reason != state.GitFetchFailed {
		t.Fatalf("got %+v", sight)
	}
}
