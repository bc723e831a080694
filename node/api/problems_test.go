package api

import (
	"context"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/api/view"
)

type troubled struct{ Backend }

func (troubled) Status(context.Context) (holonv1.ClusterStatus, error) {
	in := func(namespace string) view.Ref {
		return view.Ref{Resource: state.Deployments, Namespace: namespace, Name: "web"}
	}
	return holonv1.ClusterStatus{Node: "n1", Problems: []view.Problem{
		{ID: "of-the-cluster"}, {ID: "of-default", Object: in("default")}, {ID: "of-shop", Object: in("shop")},
	}}, nil
}

func TestProblemsAreReducedToWhatAUserMayRead(t *testing.T) {
	f := serve(t, func(c *Config) { c.Backend, c.Viewer = troubled{c.Backend}, struct{ Viewer }{} })
	f.bind("default", "eve", "view", "eve")
	f.do("POST", rbacPath+"clusterroles", `{"metadata":{"name":"status"},"rules":[{"verbs":["get"],"apiGroups":["holon.dev"],"resources":["status"]}]}`).want(t, 201)
	for user, role := range map[string]string{"bob": "status", "ann": "view"} {
		f.do("POST", rbacPath+"clusterrolebindings", `{"metadata":{"name":"`+user+`"},"roleRef":{"kind":"ClusterRole","name":"`+role+`"},
			"subjects":[{"kind":"User","name":"`+user+`"}]}`).want(t, 201)
	}
	f.doWith(f.as("eve"), "GET", holonPath+"status", "").want(t, 403)
	f.doWith(f.as("nobody"), "GET", holonPath+"view/problems", "").want(t, 200, `"items":[]`)
	for _, c := range []struct {
		user, path string
		sees       []string
	}{
		{"eve", "view/problems", []string{"of-default"}},
		{"bob", "status", []string{"of-the-cluster"}},
		{"ann", "status", []string{"of-the-cluster", "of-default", "of-shop"}},
	} {
		if got := f.doWith(f.as(c.user), "GET", holonPath+c.path, "").want(t, 200, c.sees...); strings.Count(got.body, `"of-`) != len(c.sees) {
			t.Errorf("%s sees %s", c.user, got.body)
		}
	}
}
