package api

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/crdt/state/schema"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/owners"
)

// defineTLSOptions adds a cluster-wide kind whose name ends as those of the options of streams do.
func defineTLSOptions(t *testing.T, fields map[string]*schema.Type) *kinds.Registry {
	set, err := kinds.Builtin().With(kinds.Definition{Kind: state.Kind{
		Resource: "tlsoptions.example.com", APIVersion: "example.com/v1", Kind: "TLSOptions", Cluster: true, Status: true,
		Schema: schema.NewResource(fields),
	}})
	check(t, err)
	return set
}

func TestAWatchIsRefusedIfItsKindChangesBeforeItStarts(t *testing.T) {
	s := &Server{config: Config{Cache: cache.New(1, 1, nil)}}
	r := httptest.NewRequest(http.MethodGet, "/apis/example.com/v1/tlsoptions?watch=1&timeoutSeconds=1", nil)
	about := intentOf(r, defineTLSOptions(t, nil))
	check(t, s.config.Cache.SetKinds(defineTLSOptions(t, nil), nil))
	w := httptest.NewRecorder()
	if check(t, s.watch(w, r, about.target)); !strings.Contains(w.Body.String(), `"code":410`) {
		t.Errorf("the watch of a former definition ends with %s", w.Body)
	}
}

func TestAnApplyGoesByTheNewestSchemaOfItsKind(t *testing.T) {
	apply := func(fields map[string]*schema.Type) error {
		config := map[string]any{"apiVersion": "example.com/v1", "kind": "TLSOptions", "size": int64(1)}
		_, err := owners.Apply(defineTLSOptions(t, fields).Named("tlsoptions"), nil, config, "me", false)
		return err
	}
	if apply(nil) == nil {
		t.Error("a field that the schema lacks was applied")
	}
	check(t, apply(map[string]*schema.Type{"size": {Kind: schema.Scalar}}))
}

func TestTheStatusOfAnyKindIsDescribedAsAnObject(t *testing.T) {
	var ids []string
	for _, p := range placesOf(defineTLSOptions(t, nil).Named("tlsoptions")) {
		for _, o := range p.Operations {
			ids = append(ids, o.ID)
		}
	}
	if want := "replaceExampleComV1TLSOptionsStatus"; !slices.Contains(ids, want) {
		t.Errorf("operations %v, want %s", ids, want)
	}
}
