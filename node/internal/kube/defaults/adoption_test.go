package defaults

import (
	"slices"
	"testing"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/cache"
)

func object(key cache.Key, token uint64, field string, values map[string]string) cache.Object {
	unstructured := map[string]any{}
	for k, v := range values {
		unstructured[k] = v
	}
	return cache.Object{Key: key, Token: token, Source: cache.Decoded{"metadata": map[string]any{field: unstructured}}}
}

func TestAdviceNamesWhoHasNotDecided(t *testing.T) {
	const ending = ". Nothing changes until you adopt them: see 'holon defaults'."
	claim := cache.Key{Resource: state.Claims, Namespace: "shop", Name: "data"}
	record := cache.Key{Resource: state.ConfigMaps, Namespace: "shop", Name: "holon-defaults-my-shop"}
	decided := defaults.New(defaults.Cluster)
	decided[defaults.HostSearchDomains.Annotation()] = string(defaults.Declined)
	c, adviser := cache.New(1, 1, func(uint64) error { return nil }), Adviser{}
	for _, step := range []struct {
		name  string
		write cache.Object
		who   string
	}{
		{"a claim of no project, and no records yet", object(claim, 1, "labels", nil), ""},
		{"an old cluster", object(clusterRecord, 2, "annotations", nil), "this cluster"},
		{
			"a project that has only a volume", object(claim, 3, "labels", map[string]string{defaults.ProjectLabel: "my_shop"}),
			"this cluster and the Compose project my_shop",
		},
		{
			"the cluster declines one and adopts the others", object(clusterRecord, 4, "annotations", decided),
			"the Compose project my_shop",
		},
		{
			"the project adopts one", object(record, 5, "annotations", map[string]string{defaults.IsolateNetworks.Annotation(): "adopted"}),
			"the Compose project my_shop",
		},
		{"the project adopts all", object(record, 6, "annotations", defaults.New(defaults.Project)), ""},
	} {
		if err := c.Apply([]cache.Object{step.write}, nil); err != nil {
			t.Fatal(err)
		}
		var want []string
		if step.who != "" {
			want = []string{"There are new defaults for " + step.who + ending}
		}
		if got := adviser.Advice(c.Now()); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", step.name, got, want)
		}
	}
	if Cluster(c.Now()).Has(defaults.HostSearchDomains) {
		t.Error("a declined default applies")
	}
}
