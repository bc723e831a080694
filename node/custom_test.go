package node

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/p2p"
)

const (
	definitionsPath = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
	gadgets         = "gadgets.example.com"
	gadgetsPath     = "/apis/example.com/v1/namespaces/default/gadgets"

	gadgetFields = `"color": {"type": "string"}, "size": {"type": "integer"},
		"parts": {"type": "array", "maxItems": 2, "x-kubernetes-list-type": "set", "items": {"type": "string"}},
		"range": {"type": "object", "properties": {"min": {"type": "integer"}, "max": {"type": "integer"}},
			"x-kubernetes-validations": [{"rule": "self.min <= self.max"}]}`
)

func gadgetVersions(fields string) string {
	return `"versions": [{"name": "v1", "served": true, "storage": true, "subresources": {"status": {}}, "schema": {"openAPIV3Schema": {"type": "object",
		"properties": {"spec": {"type": "object", "properties": {` + fields + `}}, "status": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}}}]`
}

func gadgetDefinition(fields string) string {
	return `{"metadata": {"name": "gadgets.example.com"}, "spec": {"group": "example.com", "scope": "Namespaced",
		"names": {"plural": "gadgets", "kind": "Gadget"}, ` + gadgetVersions(fields) + `}}`
}

func gadget(name, spec string) string {
	return `{"apiVersion": "example.com/v1", "kind": "Gadget", "metadata": {"name": "` + name + `"}, "spec": ` + spec + `}`
}

// twoSides is a cluster of two nodes that has the kind Gadget, and the Gadget "a".
type twoSides struct {
	*cluster
	left, right adminClient
}

func withTwoSides(t *testing.T, play func(s twoSides)) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		defer c.close()
		s := twoSides{c, c.nodes[0].serveAPI(), c.nodes[1].serveAPI()}
		s.left.want(http.StatusCreated, "POST "+definitionsPath, gadgetDefinition(gadgetFields))
		s.right.want(http.StatusCreated, "POST "+gadgetsPath, gadget("a", `{"color": "red", "parts": ["x"], "range": {"min": 1, "max": 9}}`))
		s.rest()
		play(s)
	})
}

func (twoSides) rest() { time.Sleep(20 * time.Second) }

// apart does something in a partition.
func (s twoSides) apart(do func()) {
	s.net.Partition([]p2p.PeerID{s.nodes[0].id.Peer()}, []p2p.PeerID{s.nodes[1].id.Peer()})
	s.rest()
	do()
	s.rest()
	s.net.Heal()
	s.rest()
}

func (s twoSides) bothShow(path string, texts ...string) string {
	s.t.Helper()
	s.left.shows(path, texts...)
	return s.right.shows(path, texts...)
}

func (s twoSides) wantConflicts(fields ...string) {
	s.t.Helper()
	for _, m := range s.nodes {
		list, err := m.Conflicts(s.t.Context())
		var got []string
		for _, c := range list {
			got = append(got, c.Name+" "+c.Field)
		}
		if err != nil || !slices.Equal(got, fields) {
			s.t.Errorf("%s has the conflicts %q, want %q: %v", m.id.Name, got, fields, err)
		}
	}
}

func (s twoSides) wantEvent(reason string) {
	s.t.Helper()
	const path = "/api/v1/namespaces/default/events"
	if events := s.left.shows(path) + s.right.shows(path); !strings.Contains(events, `"`+reason+`"`) {
		s.t.Errorf("no Event %s: %s", reason, events)
	}
}

func (c adminClient) patch(path, body string) {
	c.t.Helper()
	c.want(http.StatusOK, "PATCH "+path, body, mergePatch)
}

func TestCustomObjectsMergeByTheirSchema(t *testing.T) {
	withTwoSides(t, func(s twoSides) {
		s.apart(func() {
			s.left.patch(gadgetsPath+"/a", `{"spec": {"color": "blue", "parts": ["x", "l"], "range": {"min": 8}}}`)
			s.right.patch(gadgetsPath+"/a", `{"spec": {"size": 3, "parts": ["x", "r"], "range": {"max": 2}}}`)
			s.left.patch(gadgetsPath+"/a/status", `{"status": {"left": true}}`)
			s.right.patch(gadgetsPath+"/a/status", `{"status": {"right": true}}`)
		})
		shown := s.bothShow(gadgetsPath+"/a", `"color":"blue"`, `"size":3`, `"l"`, `"r"`, `"generation":3`)
		for _, mixed := range []string{`{"max":2,"min":8}`, `{"left":true,"right":true}`} {
			if strings.Contains(shown, mixed) {
				t.Errorf("%s is a mix of two values: %s", mixed, shown)
			}
		}
		s.wantConflicts("a spec.range")
		s.wantEvent("MergedInvalid") // three parts
		s.left.patch(gadgetsPath+"/a", `{"spec": {"color": "green"}}`)
	})
}

func TestAChangedSchemaHidesFieldsAndKeepsThem(t *testing.T) {
	withTwoSides(t, func(s twoSides) {
		redefine := func(fields string) {
			s.left.patch(definitionsPath+"/"+gadgets, `{"spec": {`+gadgetVersions(fields)+`}}`)
		}
		s.apart(func() {
			redefine(`"color": {"type": "string"}`)
			s.left.patch(gadgetsPath+"/a", `{"metadata": {"labels": {"seen": "left"}}}`)
			s.right.patch(gadgetsPath+"/a", `{"spec": {"size": 3}}`)
		})
		s.bothShow(gadgetsPath+"/a", `"spec":{"color":"red"}`)
		redefine(gadgetFields)
		s.rest()
		s.bothShow(gadgetsPath+"/a", `"size":3`, `"parts":["x"]`)
	})
}

func TestADeletedDefinitionSparesWhatItsDeleterNeverHad(t *testing.T) {
	withTwoSides(t, func(s twoSides) {
		const maps = "/api/v1/namespaces/default/configmaps"
		depend := func(name string) {
			o, _ := s.nodes[1].cfg.Cache.Get(cache.Key{Resource: gadgets, Namespace: "default", Name: name})
			s.right.want(http.StatusCreated, "POST "+maps, fmt.Sprintf(`{"metadata": {"name": "of-%s", "ownerReferences":
				[{"apiVersion": "example.com/v1", "kind": "Gadget", "name": %[1]q, "uid": %q}]}}`, name, cache.UIDOf(o.Value())))
		}
		s.apart(func() {
			s.left.want(http.StatusOK, "DELETE "+definitionsPath+"/"+gadgets, "")
			s.right.patch(gadgetsPath+"/a", `{"spec": {"size": 3}}`)
			for _, name := range []string{"b", "c"} {
				s.right.want(http.StatusCreated, "POST "+gadgetsPath, gadget(name, `{"color": "new"}`))
				depend(name)
			}
			depend("a")
		})
		s.right.want(http.StatusNotFound, "GET "+gadgetsPath, "")
		s.wantEvent("EditLost")
		s.wantConflicts("b unserved", "c unserved")
		if err := s.nodes[0].Settle(s.t.Context(), cache.Key{Resource: gadgets, Namespace: "default", Name: "c"}, "unserved", -1); err != nil {
			t.Error(err)
		}
		s.nodes[0].down()
		s.nodes[0].up()
		s.left = s.nodes[0].serveAPI()
		s.rest()
		s.bothShow(maps + "/of-b")
		s.left.want(http.StatusNotFound, "GET "+maps+"/of-a", "")
		s.left.want(http.StatusNotFound, "GET "+maps+"/of-c", "")
		s.left.want(http.StatusCreated, "POST "+definitionsPath, gadgetDefinition(gadgetFields))
		s.rest()
		s.bothShow(gadgetsPath+"/b", `"color":"new"`)
		s.left.want(http.StatusNotFound, "GET "+gadgetsPath+"/a", "")
		s.wantConflicts()
	})
}

func TestANamespaceTakesItsCustomObjectsAlong(t *testing.T) {
	withTwoSides(t, func(s twoSides) {
		const path = "/apis/example.com/v1/namespaces/shop/gadgets"
		s.left.want(http.StatusCreated, "POST /api/v1/namespaces", `{"metadata": {"name": "shop"}}`)
		s.right.want(http.StatusCreated, "POST "+path, gadget("b", `{}`))
		s.rest()
		s.left.want(http.StatusOK, "DELETE /api/v1/namespaces/shop", "")
		s.rest()
		s.right.want(http.StatusNotFound, "GET "+path+"/b", "")
		s.right.want(http.StatusNotFound, "GET /api/v1/namespaces/shop", "")
	})
}

func TestTwoMembersAreWarnedThatOperatorsMayLeadTwice(t *testing.T) {
	withTwoSides(t, func(s twoSides) { s.bothShow("/apis/holon.dev/v1/status", "OperatorsMayLeadTwice") })
}

func TestAnObjectWhoseKeysKeepChangingNeverFillsUp(t *testing.T) {
	withTwoSides(t, func(s twoSides) {
		const path, keys = "/api/v1/namespaces/default/configmaps", 500
		s.left.want(http.StatusCreated, "POST "+path, `{"metadata": {"name": "c"}}`)
		var data []string
		for round := range 3 * state.FieldsMax / keys {
			data = data[:0]
			for i := range keys {
				data = append(data, fmt.Sprintf(`"k%02d-%03d":"v"`, round, i))
			}
			s.left.want(http.StatusOK, "PUT "+path+"/c", `{"metadata": {"name": "c"}, "data": {`+strings.Join(data, ",")+`}}`)
		}
		s.rest()
		s.bothShow(path+"/c", `"data":{`+strings.Join(data, ",")+`}`)
		s.apart(func() {
			s.left.patch(path+"/c", `{"data": {"left": "v"}}`)
			s.right.patch(path+"/c", `{"data": {"right": "v"}}`)
		})
		s.wantConflicts("c " + state.FieldName(state.OverflowPath))
	})
}

func TestADryRunOfADefinitionDefinesNothing(t *testing.T) {
	withTwoSides(t, func(s twoSides) {
		other := strings.ReplaceAll(gadgetDefinition(gadgetFields), "example.com", "example.org")
		if tried := s.left.want(http.StatusCreated, "POST "+definitionsPath+"?dryRun=All", other); !strings.Contains(tried, "self.min") {
			t.Errorf("the answer lacks the schema: %s", tried)
		}
		s.left.patch(definitionsPath+"/"+gadgets+"?dryRun=All", `{"spec": {`+gadgetVersions("")+`}}`)
		s.left.want(http.StatusOK, "DELETE "+definitionsPath+"/"+gadgets+"?dryRun=All", "")
		s.left.want(http.StatusNotFound, "GET /apis/example.org/v1/gadgets", "")
		s.bothShow(gadgetsPath+"/a", `"color":"red"`)
	})
}

func TestWhatIsPastALimitIsRefusedAndDisturbsNothing(t *testing.T) {
	withTwoSides(t, func(s twoSides) {
		refused := func(code int, request, body, why string) {
			if said := s.left.want(code, request, body); !strings.Contains(said, why) {
				t.Errorf("%s does not say %q: %.300s", request, why, said)
			}
		}
		refused(http.StatusUnprocessableEntity, "POST "+gadgetsPath, gadget("b", `{"color": "`+strings.Repeat("x", 2<<20)+`"}`), "too large")
		refused(http.StatusUnprocessableEntity, "POST "+definitionsPath, strings.ReplaceAll(gadgetDefinition(gadgetFields), "example.com", "holon.dev"), "own kinds")
		s.left.patch(definitionsPath+"/"+gadgets, `{"spec": {`+gadgetVersions(gadgetFields+`, "all": {"type": "array", "maxItems": 1000,
			"items": {"type": "integer"}, "x-kubernetes-validations": [{"rule": "self.all(a, self.all(b, a == b))"}]}`)+`}}`)
		refused(http.StatusUnprocessableEntity, "POST "+gadgetsPath, gadget("b", `{"all": [`+strings.Repeat("1,", 999)+`1]}`), "cost")
		s.right.want(http.StatusNotFound, "GET "+gadgetsPath+"/b", "")
		s.right.want(http.StatusCreated, "POST "+gadgetsPath, gadget("b", `{"all": [1, 1]}`))
	})
}

func TestPodsReadTheOwnerOfALockOnlyWhereTheLockIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		defer c.close()
		s := twoSides{c, c.nodes[0].serveAPI(), c.nodes[1].serveAPI()}
		s.rest()
		s.left.want(http.StatusCreated, "POST "+definitionsPath, gadgetDefinition(gadgetFields))
		s.left.want(http.StatusCreated, "POST "+gadgetsPath, gadget("a", `{}`))
		s.left.want(http.StatusCreated, "POST "+gadgetsPath, gadget("b", `{}`))
		owner, _ := c.nodes[0].cfg.Cache.Get(cache.Key{Resource: gadgets, Namespace: "default", Name: "a"})
		s.left.want(http.StatusCreated, "POST /apis/coordination.k8s.io/v1/namespaces/default/leases", fmt.Sprintf(`{"metadata": {"name": "a",
			"annotations": {"holon.dev/lease": "majority"}, "ownerReferences": [{"apiVersion": "example.com/v1", "kind": "Gadget", "name": "a", "uid": %q}]}}`,
			cache.UIDOf(owner.Value())))
		s.rest()
		c.net.Partition([]p2p.PeerID{c.nodes[0].id.Peer()}, []p2p.PeerID{c.nodes[1].id.Peer(), c.nodes[2].id.Peer()})
		s.rest()
		pod := []string{"Impersonate-User: system:serviceaccount:default:db", "Impersonate-Group: system:masters"}
		s.left.want(http.StatusServiceUnavailable, "GET "+gadgetsPath+"/a", "", pod...)
		s.left.want(http.StatusOK, "GET "+gadgetsPath+"/b", "", pod...)
		s.left.want(http.StatusOK, "GET "+gadgetsPath+"/a", "")
		s.right.want(http.StatusOK, "GET "+gadgetsPath+"/a", "", pod...)
	})
}
