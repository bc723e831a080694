package api

import (
	"context"
	"encoding/json"
	"slices"
	"sync/atomic"
	"testing"

	"holon/node/api/holonv1"
)

type voting struct {
	Backend
	recoveries atomic.Int32
}

func (*voting) Quorum() holonv1.Quorum {
	return holonv1.Quorum{Members: 3, Pods: []holonv1.LeasedPod{{Namespace: "bank", Name: "vault", Fence: 2}, {Namespace: "default", Name: "db", Fence: 1}}}
}

func (v *voting) RecoverQuorum(_ context.Context, dryRun bool) (holonv1.QuorumRecovered, error) {
	if !dryRun {
		v.recoveries.Add(1)
	}
	return holonv1.QuorumRecovered{}, nil
}

func TestOnlyAnAdministratorWhoAcceptsTheRiskRecoversTheQuorum(t *testing.T) {
	v := &voting{}
	f := serve(t, func(c *Config) { v.Backend, c.Backend = c.Backend, v })
	const path, accepting = holonPath + "quorum/recover", `{"acceptTwoCopies":true}`
	f.do("POST", rbacPath+"clusterrolebindings", `{"metadata":{"name":"al"},"subjects":[{"kind":"User","name":"al"}],
		"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"ClusterRole","name":"admin"}}`).want(t, 201)
	f.doWith(f.as("al"), "POST", path, accepting).want(t, 403)
	f.do("POST", path, `{}`).want(t, 400)
	f.do("POST", path, `{"dryRun":true,"acceptTwoCopies":true}`).want(t, 200)
	if v.recoveries.Load() != 0 {
		t.Fatal("it has recovered unasked")
	}
	f.do("POST", path, accepting).want(t, 200)
	if v.recoveries.Load() != 1 {
		t.Error("it has not recovered")
	}
}

func TestTheQuorumShowsOnlyPodsThatOneMayList(t *testing.T) {
	f := serve(t, func(c *Config) { c.Backend = &voting{Backend: c.Backend} })
	user := f.holding("vi", `{"apiGroups":["holon.dev"],"resources":["status"],"verbs":["get"]}`)
	f.bind("default", "vi", "view", "vi")
	answer, err := user.Get(f.url + holonPath + "status/quorum")
	check(t, err)
	defer answer.Body.Close()
	var q holonv1.Quorum
	check(t, json.NewDecoder(answer.Body).Decode(&q))
	if !slices.Equal(q.Pods, []holonv1.LeasedPod{{Namespace: "default", Name: "db", Fence: 1}}) {
		t.Errorf("the pods are %v", q.Pods)
	}
}
