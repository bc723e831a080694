package testnet

import (
	"testing"
	"time"

	"holon/crdt/state"
)

var webPolicy = state.MakeKey(state.NetworkPolicies, "default", "web")

func selecting(label, value string) map[string]any {
	return map[string]any{"spec": map[string]any{"podSelector": map[string]any{"matchLabels": map[string]any{label: value}}}}
}

func (s *stage) enforce(i int) {
	s.node(i).enforces = true
	s.node(i).tellHost()
}

// runsOn reports whether a workload has so many pods, and so many of them on a node.
func (s *stage) runsOn(key state.Key, pods, node, there int) func() bool {
	return func() bool {
		all, count := s.running(key), 0
		for _, pod := range all {
			if pod.node == s.node(node) {
				count++
			}
		}
		return len(all) == pods && count == there
	}
}

func TestSelectedPodsStartWherePoliciesAreEnforced(t *testing.T) {
	s, web := newStage(t, 3), deployment("web")
	s.deploy(s.node(1), "web", "old", map[string]any{"replicas": int64(3)})
	s.within(10*time.Second, "three pods", s.whole(web, 3))
	s.put(s.node(1), webPolicy, selecting("app", "web"))
	s.deploy(s.node(1), "web", "old", map[string]any{"replicas": int64(5)})
	s.always(10*time.Second, "those that ran, and no new one", s.runsOn(web, 3, 2, 1))
	s.enforce(2)
	s.within(5*time.Second, "the new ones on n2", s.runsOn(web, 5, 2, 3))
	if s.count(state.PolicyUnsupported) > 0 {
		t.Error("the scheduler has chosen a node that had to refuse")
	}
	s.deploy(s.node(1), "web", "new", map[string]any{"replicas": int64(5)})
	s.within(2*time.Minute, "a rollout moves the others", s.runsOn(web, 5, 2, 5))
}

func TestADaemonWaitsForItsPolicyToGo(t *testing.T) {
	s, agent := newStage(t, 3), state.MakeKey(state.DaemonSets, "default", "agent")
	s.enforce(2)
	s.put(s.node(1), webPolicy, selecting("app", "web"))
	s.put(s.node(1), deployment("web"), map[string]any{"spec": hostNetwork("web")})
	s.put(s.node(1), deployment("web"), map[string]any{"spec": map[string]any{"replicas": int64(3)}})
	s.within(10*time.Second, "pods in the host's network anywhere", s.runsOn(deployment("web"), 3, 2, 1))
	spec := hostNetwork("agent")
	delete(spec["template"].(map[string]any)["spec"].(map[string]any), "hostNetwork")
	s.put(s.node(1), agent, map[string]any{"spec": spec})
	s.Run(5 * time.Second)
	s.always(4*time.Minute, "a pod on n2 alone", s.runsOn(agent, 1, 2, 1))
	s.node(1).remove(webPolicy)
	s.within(40*time.Second, "a pod on each node", s.runsOn(agent, 3, 2, 1))
}

func TestNoPolicyWhileAMemberIsTooOld(t *testing.T) {
	s := newStage(t, 2)
	s.downgrade(2, state.PoliciesLevel-1)
	s.node(1).put(webPolicy, selecting("app", "web"))
	s.always(5*time.Second, "no policy", func() bool { return s.node(1).seen[webPolicy] == nil })
	s.downgrade(2, state.PoliciesLevel)
	s.put(s.node(1), webPolicy, selecting("app", "web"))
}
