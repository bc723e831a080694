package api

import (
	"encoding/json"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/node/api/kinds"
	"holon/node/internal/kube/route"
)

// A boolean of the query means what Kubernetes' own conversion makes of it.
func TestBooleansOfTheQueryAreReadAsKubernetesDoes(t *testing.T) {
	for _, said := range [][]string{
		nil, {""}, {"0"}, {"1"}, {"true"}, {"True"}, {"TRUE"}, {"false"}, {"False"}, {"FALSE"}, {"t"}, {"f"}, {"no"}, {"yes"}, {"00"}, {"0", "1"}, {"1", "0"},
	} {
		var want bool
		check(t, runtime.Convert_Slice_string_To_bool(&said, &want, nil))
		if have := route.IsTrue(httptest.NewRequest("GET", "/?"+url.Values{"b": said}.Encode(), nil), "b"); have != want {
			t.Errorf("%q is read as %v", said, have)
		}
	}
}

// Python writes its booleans with a capital.
func TestBooleansOfPython(t *testing.T) {
	f := serve(t)
	f.do("GET", "/api/v1/namespaces?watch=True&timeoutSeconds=1", "").want(t, 200, `{"type":"ADDED"`)
	f.do("GET", "/api/v1/namespaces?watch=False", "").want(t, 200, `"kind":"NamespaceList"`)
	f.do("POST", "/api/v1/namespaces/default/pods", `{"metadata":{"name":"p"},"spec":`+podSpecSample+`}`).want(t, 201)
	f.hasRestarted("p")
	pod := "/api/v1/namespaces/default/pods/p"
	f.do("GET", pod+"/log?previous=True", "").want(t, 200, "previous=true")
	f.do("GET", pod+"/log?previous=False", "").want(t, 200, "previous=false")
	o, err := execOptionsOf(httptest.NewRequest("GET", "/?command=ls&stdin=False&stdout=True&stderr=True&tty=False", nil), "exec")
	check(t, err)
	if o.stdin || !o.stdout || !o.stderr || o.tty {
		t.Errorf("exec is asked for %+v", o)
	}
}

// Some clients have two words for what becomes of dependents.
func TestOrphanDependentsIsAPropagationPolicy(t *testing.T) {
	for _, c := range []struct{ query, body, want string }{
		{"", "", ""}, {"?orphanDependents=True", "", "Orphan"}, {"?orphanDependents=False", "", "Background"},
		{"", `{"orphanDependents":true}`, "Orphan"}, {"?orphanDependents=true&propagationPolicy=Foreground", "", "Foreground"},
	} {
		r := httptest.NewRequest("DELETE", "/"+c.query, strings.NewReader(c.body))
		opts, err := deleteOptionsOf(httptest.NewRecorder(), r)
		check(t, err)
		if have := string(kinds.Deref(opts.PropagationPolicy)); have != c.want {
			t.Errorf("%s %s: %q", c.query, c.body, have)
		}
	}
}

// Generated clients end the paths of discovery with a slash.
func TestAPathMayEndWithASlash(t *testing.T) {
	f := serve(t)
	var root metav1.RootPaths
	check(t, json.Unmarshal([]byte(f.do("GET", "/", "").want(t, 200).body), &root))
	for _, path := range []string{"/version", "/api", "/api/v1", "/apis", "/apis/apps", "/apis/apps/v1", "/openapi/v2", "/readyz"} {
		if !slices.Contains(root.Paths, path) {
			t.Errorf("the root does not name %s", path)
		}
	}
	for _, path := range append(root.Paths, "/api/v1/namespaces", "/api/v1/namespaces/default/configmaps") {
		plain, slashed := f.do("GET", path, "").want(t, 200), f.do("GET", path+"/", "")
		if slashed.code != 200 || slashed.body != plain.body {
			t.Errorf("%s/ answers %d, and something else than %s", path, slashed.code, path)
		}
	}
}
