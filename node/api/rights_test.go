package api

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"holon/node/api/kinds"
)

const applyType = "Content-Type: application/apply-patch+yaml"

// granted is a user who has a Role with these rules in the namespace default, and nothing else.
func (f *fixture) granted(user, rules string) *http.Client {
	f.t.Helper()
	f.do("POST", rbacPath+"namespaces/default/roles", `{"metadata":{"name":"`+user+`"},"rules":[`+rules+`]}`).want(f.t, 201)
	f.do("POST", rbacPath+"namespaces/default/rolebindings", `{"metadata":{"name":"`+user+`"},"roleRef":{"kind":"Role","name":"`+user+`"},
		"subjects":[{"kind":"User","name":"`+user+`"}]}`).want(f.t, 201)
	return f.as(user)
}

func TestApplyCreatesOnlyForWhoMayCreate(t *testing.T) {
	f := serve(t)
	const path, body = "/api/v1/namespaces/default/configmaps/c?fieldManager=m", `{"apiVersion":"v1","kind":"ConfigMap"}`
	patcher := f.granted("patcher", `{"verbs":["patch"],"apiGroups":[""],"resources":["configmaps"]}`)
	maker := f.granted("maker", `{"verbs":["patch","create"],"apiGroups":[""],"resources":["configmaps"],"resourceNames":["c"]}`)
	f.doWith(patcher, "PATCH", path, body, applyType).want(t, 403, "cannot create resource")
	f.doWith(patcher, "PATCH", path+"&dryRun=All", body, applyType).want(t, 403)
	f.do("PATCH", path, body, applyType, "Impersonate-User: patcher").want(t, 403)
	f.doWith(maker, "PATCH", path, body, applyType).want(t, 201)
	f.doWith(patcher, "PATCH", path, body, applyType).want(t, 200)
	f.do("PATCH", "/api/v1/nodes/n9?fieldManager=m", `{"apiVersion":"v1","kind":"Node"}`, applyType).want(t, 404)
}

func TestTheVerbFollowsTheMethod(t *testing.T) {
	const pod, scale = "/api/v1/namespaces/n/pods/p", "/apis/apps/v1/namespaces/n/deployments/d/scale"
	for _, c := range []struct{ method, path, verb string }{
		{"PATCH", scale, "patch"}, {"PUT", pod + "/status", "update"}, {"GET", pod + "/log", "get"}, {"DELETE", pod + "/proxy/x", "delete"},
		{"GET", pod + "/proxy/exec", "get"}, {"GET", holonPath + "snapshots/s/data", "get"}, {"HEAD", "/healthz", "get"},
		{"GET", pod + "/exec", "create"}, {"GET", pod + "/attach", "create"}, {"GET", pod + "/portforward", "create"},
	} {
		for _, upgrade := range []string{"", "websocket"} {
			r := httptest.NewRequest(c.method, c.path, nil)
			r.Header.Set("Upgrade", upgrade)
			if got := intentOf(r, kinds.Builtin()).right.Verb; got != c.verb {
				t.Errorf("%s %s with Upgrade %q needs %s, want %s", c.method, c.path, upgrade, got, c.verb)
			}
		}
	}
}

// The path is read twice, for RBAC and for the handlers. If they disagreed, one right would buy another.
func TestWhatIsServedIsWhatWasAuthorized(t *testing.T) {
	words := rapid.SampledFrom([]string{"namespaces", "namespaces", "pods", "pods", "nodes", "deployments", "snapshots", "status", "finalize", "proxy", "watch", "a", ""})
	rapid.Check(t, func(t *rapid.T) {
		for range 100 {
			path := rapid.SampledFrom([]string{"/api/v1/", "/api/v1/namespaces/a/", "/apis/apps/v1/", holonPath}).Draw(t, "group") +
				strings.Join(rapid.SliceOfN(words, 1, 6).Draw(t, "segments"), "/") + rapid.SampledFrom([]string{"", "?watch"}).Draw(t, "query")
			i := intentOf(httptest.NewRequest(rapid.SampledFrom([]string{"GET", "POST", "PUT", "PATCH", "DELETE"}).Draw(t, "method"), path, nil), kinds.Builtin())
			to, r := i.target, i.right
			if to == nil || to.kind.Plural == "namespaces" && to.sub != "" && to.sub != "status" { // neither is served
				continue
			}
			if r.Group != to.kind.Group || r.Resource != to.kind.Plural || r.Name != to.name || r.Subresource != to.sub ||
				to.kind.Namespaced && r.Namespace != to.namespace || to.sub != "" && to.name == "" || to.sub == "" && i.verb != "" && i.verb != r.Verb {
				t.Fatalf("%s is a %s of %s %+v, but needs %+v", path, i.verb, to.kind.Plural, to.key(), r)
			}
		}
	})
}

func TestAProxiedPathMayBelongToSomethingCalledProxy(t *testing.T) {
	if got := intentOf(httptest.NewRequest("GET", "/api/v1/namespaces/proxy/services/proxy-a/proxy/b", nil), kinds.Builtin()).target.path; got != "/b" {
		t.Errorf("the program is asked for %q", got)
	}
}

func TestANameCanBeListedAndWatched(t *testing.T) {
	f := serve(t)
	const path = "/api/v1/namespaces/default/configmaps"
	for _, name := range []string{"mine", "theirs"} {
		f.do("POST", path, `{"metadata":{"name":"`+name+`"}}`).want(t, 201)
	}
	eve := f.granted("eve", `{"verbs":["list","watch"],"apiGroups":[""],"resources":["configmaps"],"resourceNames":["mine"]}`)
	for _, query := range []string{"", "&watch=1&timeoutSeconds=1", "&limit=1", "&fieldSelector=metadata.name=theirs"} {
		if a := f.doWith(eve, "GET", path+"?fieldSelector=metadata.name=mine"+query, "").want(t, 200, `"mine"`); strings.Contains(a.body, "theirs") {
			t.Errorf("%s shows %s", query, a.body)
		}
	}
	for _, selector := range []string{"", "metadata.name=theirs", "metadata.name!=mine"} {
		f.doWith(eve, "GET", path+"?fieldSelector="+selector, "").want(t, 403)
	}
}

func TestBinding(t *testing.T) {
	f := serve(t)
	const bindings, merge = rbacPath + "namespaces/default/rolebindings", "Content-Type: application/merge-patch+json"
	eve := f.granted("eve", `{"verbs":["create","patch"],"apiGroups":["rbac.authorization.k8s.io"],"resources":["rolebindings"]},
		{"verbs":["bind"],"apiGroups":["rbac.authorization.k8s.io"],"resources":["clusterroles"],"resourceNames":["view"]}`)
	to := func(role string) string {
		return `{"metadata":{"name":"` + role + `"},"roleRef":{"kind":"ClusterRole","name":"` + role + `"},"subjects":[{"kind":"User","name":"bob"}]}`
	}
	f.doWith(eve, "POST", bindings, to("view")).want(t, 201)
	f.doWith(eve, "POST", bindings, to("edit")).want(t, 403)
	f.do("POST", rbacPath+"clusterroles", `{"metadata":{"name":"empty"}}`).want(t, 201)
	f.doWith(eve, "POST", bindings, to("empty")).want(t, 201)
	f.do("POST", bindings, to("edit")).want(t, 201)
	f.doWith(eve, "PATCH", bindings+"/edit", `{"metadata":{"finalizers":["example.com/x"]}}`, merge).want(t, 200)
	f.doWith(eve, "PATCH", bindings+"/edit", `{"metadata":{"finalizers":null},"subjects":[{"kind":"User","name":"eve"}]}`, merge).want(t, 403)
}

func TestOnlyAServiceAccountsNameIsImpersonatedAsOne(t *testing.T) {
	f := serve(t)
	f.bind("default", "eve", "edit", "eve")
	eve := f.as("eve")
	f.doWith(eve, "GET", "/version", "", "Impersonate-User: system:serviceaccount:default:a").want(t, 200)
	f.doWith(eve, "GET", "/version", "", "Impersonate-User: system:serviceaccount:default:a:b").want(t, 403, `resource \"users\"`)
}

func TestAStoredSystemRoleTakesThePlaceOfTheGivenOne(t *testing.T) {
	f := serve(t)
	const role, reviews = rbacPath + "clusterroles/system:auth-delegator", "/apis/authentication.k8s.io/v1/tokenreviews"
	f.do("POST", rbacPath+"clusterrolebindings", `{"metadata":{"name":"b"},"roleRef":{"kind":"ClusterRole","name":"system:auth-delegator"},
		"subjects":[{"kind":"User","name":"vault"}]}`).want(t, 201)
	vault := f.as("vault")
	f.doWith(vault, "POST", reviews, `{"spec":{"token":"x"}}`).want(t, 201)
	f.do("PATCH", role, `{"rules":[]}`, "Content-Type: application/merge-patch+json").want(t, 200)
	f.doWith(vault, "POST", reviews, `{"spec":{"token":"x"}}`).want(t, 403)
	if _, err := New(Config{Backend: f.backend, Cache: f.cache}); err != nil { // as after a restart
		t.Fatal(err)
	}
	f.doWith(vault, "POST", reviews, `{"spec":{"token":"x"}}`).want(t, 403)
}

func TestLabelsThatAggregateAreWarnedOf(t *testing.T) {
	a := serve(t).do("POST", rbacPath+"clusterroles", `{"metadata":{"name":"r","labels":{"rbac.authorization.k8s.io/aggregate-to-view":"true"}}}`).want(t, 201)
	if !strings.Contains(a.header.Get("Warning"), "adds nothing to the role view") {
		t.Errorf("warned of %q", a.header.Get("Warning"))
	}
}
