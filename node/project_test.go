package node

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/schema"
	"holon/node/api"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/p2p"
)

const (
	widgets     = "widgets.example.com"
	widgetsPath = "/apis/example.com/v1/namespaces/default/widgets"
	mergePatch  = "Content-Type: application/merge-patch+json"
	applyPatch  = "Content-Type: application/apply-patch+yaml"
)

// withWidgets is the built-in set and a kind that has no Go type and is in no table.
func withWidgets(t *testing.T, version string) *kinds.Registry {
	scalar := &schema.Type{Kind: schema.Scalar}
	part := schema.NewStruct(map[string]*schema.Type{"name": scalar, "size": scalar})
	set, err := kinds.Builtin().With(kinds.Definition{Kind: state.Kind{
		Resource: widgets, APIVersion: "example.com/" + version, Kind: "Widget", Status: true, WholeStatus: true,
		Schema: schema.NewResource(map[string]*schema.Type{
			"spec": schema.NewStruct(map[string]*schema.Type{"color": scalar, "parts": schema.NewCollection(schema.ListMap, part, "name")}),
		}),
	}})
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func widget(name, spec string) string {
	return `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"` + name + `"},"spec":` + spec + `}`
}

// adminClient calls the API server of a member as its administrator, without a socket.
type adminClient struct {
	t       *testing.T
	handler http.Handler
	cert    *x509.Certificate
}

func (m *member) serveAPI() adminClient {
	client, _ := m.newAPI()
	return client
}

// runAPI is serveAPI with the server's own loops, which stop ends.
func (m *member) runAPI() (client adminClient, stop func()) {
	client, server := m.newAPI()
	done := make(chan error, 1)
	go func() { done <- server.Run(m.c.t.Context()) }()
	return client, sync.OnceFunc(func() {
		server.Close()
		if err := <-done; err != nil {
			m.c.t.Error(err)
		}
	})
}

func (m *member) newAPI() (adminClient, *api.Server) {
	t := m.c.t
	ca, err := access.NewCA("test")
	if err != nil {
		t.Fatal(err)
	}
	server, err := api.New(api.Config{Backend: m.Backend(), Cache: m.cfg.Cache, CA: ca})
	if err != nil {
		t.Fatal(err)
	}
	cert, key, err := ca.AdminCert()
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	return adminClient{t, server.Handler(), pair.Leaf}, server
}

// want sends a request, such as "GET /path", with headers such as "Accept: x". It wants a status code, and returns the body.
func (c adminClient) want(code int, request, body string, headers ...string) string {
	c.t.Helper()
	return c.send(code, request, body, headers...).Body.String()
}

// says is want for an answer that must have a text in its body or its warnings; with a ! in front, one that must not.
func (c adminClient) says(code int, text, request, body string, headers ...string) {
	c.t.Helper()
	w := c.send(code, request, body, headers...)
	all := fmt.Sprint(w.Header().Values("Warning"), w.Body)
	if text, not := strings.CutPrefix(text, "!"); strings.Contains(all, text) == not {
		c.t.Errorf("%s: %q is there: %t: %s", request, text, not, all)
	}
}

func (c adminClient) send(code int, request, body string, headers ...string) *httptest.ResponseRecorder {
	c.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequestWithContext(access.ConnContext(c.t.Context(), nil), method, "https://localhost"+path, strings.NewReader(body))
	r.TLS.PeerCertificates = []*x509.Certificate{c.cert}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	w := httptest.NewRecorder()
	c.handler.ServeHTTP(w, r)
	if w.Code != code {
		c.t.Errorf("%s: %d, want %d: %s", request, w.Code, code, w.Body)
	}
	return w
}

// shows wants a GET to succeed with all of some texts in its answer.
func (c adminClient) shows(path string, texts ...string) string {
	c.t.Helper()
	body := c.want(http.StatusOK, "GET "+path, "")
	for _, text := range texts {
		if !strings.Contains(body, text) {
			c.t.Errorf("%s lacks %s: %s", path, text, body)
		}
	}
	return body
}

func TestAKindIsAddedToARunningNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		defer c.close()
		knows, learns := c.nodes[0], c.nodes[1]
		knows.projection.SetKinds(withWidgets(t, "v1"))
		first := knows.serveAPI()
		write := func(request, body string, code int) {
			first.want(code, request, body)
			time.Sleep(5 * time.Second) // for the record to reach the other node
		}
		write("POST "+widgetsPath, widget("boot", `{"color":"red"}`), 201)
		learns.down()
		learns.up()
		write("POST "+widgetsPath, widget("early", `{"parts":[{"name":"a","size":1}]}`), 201)
		write("POST "+widgetsPath, widget("gone", `{}`), 201)
		write("DELETE "+widgetsPath+"/gone", "", 200)
		early := state.MakeKey(widgets, "default", "early")
		paths := slices.Sorted(maps.Keys(learns.document()[early].Live().Registers))
		if !slices.Contains(paths, `/spec/parts/[name="a"]/size`) {
			t.Errorf("the object was not stored by the kind's schema: %q", paths)
		}
		second := learns.serveAPI()
		second.want(404, "GET "+widgetsPath+"/early", "")
		second.want(404, "GET /apis/example.com/v1", "")

		learns.projection.SetKinds(withWidgets(t, "v1"))
		second.shows("/apis", `"groupVersion":"example.com/v1"`)
		second.shows("/apis/example.com/v1", `"name":"widgets"`, `"name":"widgets/status"`)
		second.shows("/openapi/v3/apis/example.com/v1", "listExampleComV1NamespacedWidget")
		second.shows(widgetsPath+"/boot", `"apiVersion":"example.com/v1"`, `"kind":"Widget"`, `"color":"red"`)
		second.shows(widgetsPath, `"kind":"WidgetList"`, `"name":"boot"`, `"parts":[{"name":"a","size":1}]`)
		second.want(404, "GET "+widgetsPath+"/gone", "")
		if table := second.want(200, "GET "+widgetsPath, "", "Accept: application/json;as=Table;g=meta.k8s.io;v=v1"); !strings.Contains(table, `"cells":["early"`) {
			t.Errorf("table: %s", table)
		}
		watched := make(chan string)
		go func() { watched <- second.want(200, "GET "+widgetsPath+"?watch=1", "") }()
		synctest.Wait()
		second.want(200, "PATCH "+widgetsPath+"/boot", `{"spec":{"color":"blue"}}`, mergePatch)
		time.Sleep(5 * time.Second)
		first.shows(widgetsPath+"/boot", `"color":"blue"`)

		learns.projection.SetKinds(withWidgets(t, "v2"))
		events := regexp.MustCompile(`"type":"[A-Z]+"|"code":\d+`).FindAllString(<-watched, -1)
		if slices.Sort(events); strings.Join(events, " ") != `"code":410 "type":"ADDED" "type":"ADDED" "type":"ERROR" "type":"MODIFIED"` {
			t.Errorf("the watch: %v", events)
		}
		second.want(404, "GET "+widgetsPath, "")
		second.shows("/apis/example.com/v2/namespaces/default/widgets/boot", `"apiVersion":"example.com/v2"`, `"color":"blue"`)

		learns.projection.SetKinds(kinds.Builtin())
		second.want(404, "GET /apis/example.com/v2/widgets", "")
		if left, _ := learns.cfg.Cache.List(widgets, ""); len(left) > 0 {
			t.Errorf("the cache keeps %d objects of a kind that is gone", len(left))
		}
		learns.projection.SetKinds(withWidgets(t, "v1"))
		second.shows(widgetsPath, `"color":"blue"`, `"name":"early"`)
	})
}

func TestAKindWithoutAGoTypeIsWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		defer c.close()
		c.nodes[0].projection.SetKinds(withWidgets(t, "v1"))
		client, one := c.nodes[0].serveAPI(), widgetsPath+"/a"
		stale := client.want(201, "POST "+widgetsPath, "apiVersion: example.com/v1\nkind: Widget\nmetadata: {name: a}\nspec: {color: red}", "Content-Type: application/yaml")
		client.want(200, "PUT "+one, strings.Replace(stale, "red", "blue", 1))
		client.want(409, "PUT "+one, strings.Replace(stale, "red", "green", 1))

		for _, name := range []string{"x", "y"} { // each manager owns its own element of the list
			client.want(200, "PATCH "+one+"?fieldManager="+name, widget("a", `{"parts":[{"name":"`+name+`"}]}`), applyPatch)
		}
		client.want(200, "PATCH "+one+"/status", `{"status":{"phase":"Up"},"spec":{"color":"ignored"}}`, mergePatch)
		client.want(200, "PATCH "+one+"/status?fieldManager=x", `{"apiVersion":"example.com/v1","kind":"Widget","status":{"count":2}}`, applyPatch)
		client.want(200, "PATCH "+one, `{"metadata":{"labels":{"l":"v"}},"status":{"phase":"ignored"}}`, mergePatch)
		client.shows(widgetsPath+"?labelSelector=l", `"spec":{"color":"blue","parts":[{"name":"x"},{"name":"y"}]}`, `"status":{"count":2,"phase":"Up"}`)

		client.want(415, "PATCH "+one, `{}`, "Content-Type: application/strategic-merge-patch+json")
		client.want(415, "POST "+widgetsPath, "k8s\x00", "Content-Type: application/vnd.kubernetes.protobuf")
		client.want(422, "POST "+widgetsPath, widget("No Name", `{}`))
		client.want(422, "PATCH "+one, `{"metadata":{"labels":5}}`, mergePatch)
		client.want(400, "POST "+widgetsPath, strings.Replace(widget("b", `{}`), "Widget", "Gadget", 1))

		client.want(201, "POST /api/v1/namespaces", `{"metadata":{"name":"team"}}`)
		client.want(201, "POST /apis/example.com/v1/namespaces/team/widgets", widget("b", `{}`))
		client.want(200, "DELETE /api/v1/namespaces/team", "")
		client.want(404, "GET /apis/example.com/v1/namespaces/team/widgets/b", "")
	})
}

func TestConflictsAreListedOnceTheirKindIsKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		defer c.close()
		if err := c.nodes[0].create(widgets, "a", map[string]any{"spec": map[string]any{"color": "red"}}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		c.net.Partition([]p2p.PeerID{c.nodes[0].id.Peer()}, []p2p.PeerID{c.nodes[1].id.Peer()})
		for _, m := range c.nodes {
			m.projection.SetKinds(withWidgets(t, "v1"))
			m.edit(t, cache.Key{Resource: widgets, Namespace: "default", Name: "a"}, func(v map[string]any) { v["spec"] = map[string]any{"color": m.id.Name} })
			m.projection.SetKinds(kinds.Builtin())
		}
		c.net.Heal()
		m := c.nodes[0]
		c.await("the merge", func() bool {
			return len(m.document()[state.MakeKey(widgets, "default", "a")].Live().Registers["/spec/color"].Siblings) > 0
		})
		client := m.serveAPI()
		client.shows("/apis/holon.dev/v1/conflicts", `"items":[]`)
		m.projection.SetKinds(withWidgets(t, "v1"))
		client.shows("/apis/holon.dev/v1/conflicts", `"kind":"Widget"`, `"field":"spec.color"`)
	})
}

// Leases are served only because the published set has them.
func TestLeasesComeAndGoWithTheirDefinition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		defer c.close()
		const group, leases = "/apis/coordination.k8s.io/v1", "/apis/coordination.k8s.io/v1/namespaces/default/leases"
		m := c.nodes[0]
		client := m.serveAPI()
		client.want(201, "POST "+leases, `{"metadata":{"name":"a"},"spec":{"holderIdentity":"me"}}`)
		answers := func() (all []string) {
			var lease map[string]any
			if err := json.Unmarshal([]byte(client.shows(leases+"/a", `"holderIdentity":"me"`)), &lease); err != nil {
				t.Fatal(err)
			}
			delete(lease["metadata"].(map[string]any), "resourceVersion")
			text, _ := json.Marshal(lease)
			return []string{string(text), client.shows("/apis"), client.shows(group), client.shows("/openapi/v3" + group)}
		}
		before := answers()
		without, err := kinds.Builtin().Without(state.Leases)
		if err != nil {
			t.Fatal(err)
		}
		m.projection.SetKinds(without)
		for _, path := range []string{leases + "/a", group, "/openapi/v3" + group} {
			client.want(404, "GET "+path, "")
		}
		m.projection.SetKinds(kinds.Builtin())
		if after := answers(); !slices.Equal(after, before) {
			t.Errorf("answers %q, before %q", after, before)
		}
	})
}
