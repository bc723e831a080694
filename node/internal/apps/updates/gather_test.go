package updates

import (
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/object"
)

func TestImagesAreGatheredBeforeTheyAreNeeded(t *testing.T) {
	c := cache.New(1, 1, nil)
	pod := object.Pod{
		Decoded: cache.Decoded{"metadata": fields{"name": "db-0"}, "spec": fields{"nodeName": "n3"}},
		Ref:     &core.PodRef{Workload: state.MakeKey(state.StatefulSets, "shop", "db")},
	}
	if err := c.Apply([]cache.Object{{Key: cache.Key{Resource: state.Pods, Namespace: "shop", Name: "db-0"}, Source: pod}}, nil); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		workload, secret string
		working          string // the nodes that can get the image
		asked            string
		ok               bool
	}{
		"to its node and one more":        {"db", "", "n1 n2 n3 n4", "n3 n1", true},
		"its node cannot":                 {"db", "", "n1 n2 n4", "n3", false},
		"a new workload, on one machine":  {"web", "", "n4", "n1 n2 n3 n4", true},
		"a new workload, nowhere":         {"web", "", "", "n1 n2 n3 n4", false},
		"its login comes with the commit": {"db", "registry", "", "n3", true},
	} {
		f := &fake{nodes: map[string]shelf{"n1": nil, "n2": nil, "n3": nil, "n4": nil}}
		for _, node := range strings.Fields(test.working) {
			f.nodes[node] = shelf{}
		}
		w := holonv1.GitWorkload{Resource: state.StatefulSets, Namespace: "shop", Name: test.workload, Images: []string{"db:2"}, Secrets: strings.Fields(test.secret)}
		err := gather(t.Context(), f, c.Now(), []holonv1.GitWorkload{w})
		if got := strings.Join(f.asked, " "); got != test.asked || (err == nil) != test.ok {
			t.Errorf("%s: asked %s, %v", name, got, err)
		}
	}
}
