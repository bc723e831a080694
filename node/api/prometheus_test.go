package api

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"holon/node/api/holonv1"
	"holon/node/api/view"
)

// exporting is a Backend whose pages name themselves, and that has a workload in each of two namespaces.
type exporting struct {
	Backend
	mu      sync.Mutex
	counted []holonv1.CountedRequest
}

func serveMetrics(t *testing.T) (*fixture, *exporting) {
	e := &exporting{}
	return serve(t, func(c *Config) { e.Backend, c.Backend = c.Backend, e }), e
}

func (*exporting) NodeName() string { return "n1" }
func (*exporting) Scraped() bool    { return true }

func (*exporting) Metrics(_ context.Context, node, page string) ([]byte, error) {
	return []byte(page + " of " + node), nil
}

func (e *exporting) CountRequest(r holonv1.CountedRequest, _ time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.counted = append(e.counted, r)
}

func (*exporting) Recorded(context.Context, view.UsageQuery) view.Usage {
	return view.Usage{Nodes: []view.NodeUsage{{Name: "n2"}}, Workloads: []view.WorkloadUsage{{Key: "pods/default/web"}, {Key: "pods/bank/vault"}}}
}

// holding is a user who has one rule in the whole cluster.
func (f *fixture) holding(user, rule string) *http.Client {
	f.t.Helper()
	f.do("POST", rbacPath+"clusterroles", `{"metadata":{"name":"`+user+`"},"rules":[`+rule+`]}`).want(f.t, 201)
	f.do("POST", rbacPath+"clusterrolebindings", `{"metadata":{"name":"`+user+`"},"roleRef":{"kind":"ClusterRole","name":"`+user+`"},
		"subjects":[{"kind":"User","name":"`+user+`"}]}`).want(f.t, 201)
	return f.as(user)
}

func TestWhoMayScrape(t *testing.T) {
	f, _ := serveMetrics(t)
	paths := []string{"/metrics", "/metrics/resource", "/metrics/cadvisor", "/api/v1/nodes/n2/proxy/metrics/cadvisor"}
	for user, c := range map[string]struct {
		rule  string
		codes [4]int
	}{
		"nodes":     {`{"verbs":["get"],"apiGroups":[""],"resources":["nodes"]}`, [4]int{403, 403, 403, 403}},
		"path":      {`{"verbs":["get"],"nonResourceURLs":["/metrics"]}`, [4]int{200, 403, 403, 403}},
		"kubelet":   {`{"verbs":["get"],"apiGroups":[""],"resources":["nodes/metrics"]}`, [4]int{200, 200, 200, 403}},
		"elsewhere": {`{"verbs":["get"],"apiGroups":[""],"resources":["nodes/metrics"],"resourceNames":["n2"]}`, [4]int{403, 403, 403, 403}},
		"proxy":     {`{"verbs":["get"],"apiGroups":[""],"resources":["nodes/proxy"]}`, [4]int{403, 403, 403, 200}},
	} {
		client := f.holding(user, c.rule)
		for i, path := range paths {
			if got := f.doWith(client, "GET", path, ""); got.code != c.codes[i] {
				t.Errorf("%s gets %d for %s, want %d", user, got.code, path, c.codes[i])
			}
		}
	}
	f.doWith(f.as("kubelet"), "GET", "/testnet/x", "").want(t, 403)
	f.doWith(f.as("eve"), "GET", "/metrics/cadvisor", "").want(t, 403, "nodes/metrics")
}

func TestTheProxyOfANodeHasOnlyMetrics(t *testing.T) {
	f, _ := serveMetrics(t)
	const nodes = "/api/v1/nodes/"
	if got := f.do("GET", "/metrics/resource", ""); got.body != "/metrics/resource of n1" || got.header.Get("Content-Type") != typeMetrics {
		t.Errorf("%+v", got)
	}
	for _, path := range []string{"n2/proxy/metrics", "n2/proxy/metrics/", "https:n2:10250/proxy/metrics"} {
		f.do("GET", nodes+path, "").want(t, 200, "/metrics of n2")
	}
	f.do("GET", nodes+"n2:9100/proxy/metrics", "").want(t, 400, "port 9100")
	f.do("GET", nodes+"n9/proxy/metrics", "").want(t, 404, "n9")
	f.do("GET", nodes+"n2/proxy/stats/summary", "").want(t, 404, "only serves /metrics")
	f.do("GET", nodes+"n2/proxy", "").want(t, 404, "only serves /metrics")
	f.do("POST", nodes+"n2/proxy/metrics", "").want(t, 405)
}

func TestClientsDoNotChooseTheLabelsOfTheirRequests(t *testing.T) {
	f, e := serveMetrics(t)
	f.do("GET", "/api/v1/pods", "")
	f.do("GET", "/api/v1/nodes/n1/mine", "")
	f.do("MINE", "/apis/mine/v1/mine", "")
	f.do("GET", holonPath+"mine", "")
	f.do("GET", holonPath+"usage", "")
	f.doWith(f.anonymous(), "GET", "/api/v1/pods", "")
	want := []holonv1.CountedRequest{
		{Verb: "LIST", Version: "v1", Resource: "pods", Code: 200}, {Verb: "GET", Version: "v1", Resource: "nodes", Code: 404},
		{Verb: "other", Code: 404}, {Verb: "GET", Code: 404}, {Verb: "GET", Group: "holon.dev", Version: "v1", Resource: "usage", Code: 200},
		{Verb: "GET", Code: 401},
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if !slices.Equal(e.counted, want) {
		t.Errorf("%+v", e.counted)
	}
}

func TestUsageIsReducedToWhatMetricsAllow(t *testing.T) {
	f, _ := serveMetrics(t)
	const usage = holonPath + "usage"
	f.do("GET", usage, "").want(t, 200, `"n2"`, "web", "vault")
	eve := f.as("eve")
	f.doWith(eve, "GET", usage, "").want(t, 403, "metrics.k8s.io")
	f.bind("default", "eve", "view", "eve")
	f.doWith(eve, "GET", usage, "").want(t, 200, "web", `"nodes":[]`).wantNot(t, "vault")
	f.doWith(eve, "GET", usage+"?workload=pods/default/web", "").want(t, 200, "web")
	f.doWith(eve, "GET", usage+"?workload=pods/bank/vault", "").want(t, 403, "bank")
	f.doWith(eve, "GET", usage+"?history=nodes", "").want(t, 403)
	machines := f.holding("machines", `{"verbs":["list"],"apiGroups":["metrics.k8s.io"],"resources":["nodes"]}`)
	f.doWith(machines, "GET", usage, "").want(t, 200, `"n2"`, `"workloads":[]`)
	for _, query := range []string{"?history=pods", "?workload=web", "?workload=pods//web", "?history=nodes&workload=pods/default/web"} {
		f.do("GET", usage+query, "").want(t, 400)
	}
	f.do("GET", usage+"?node=n9", "").want(t, 404)
}
