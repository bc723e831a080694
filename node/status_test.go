package node

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/internal/shell/object"
	"holon/runtime"
)

// conditions are the types in the status of an object as a node shows it.
func (m *member) conditions(key cache.Key) (types []string) {
	o, there := m.cfg.Cache.Get(key)
	if !there {
		return nil
	}
	status, _ := o.Value()["status"].(map[string]any)
	for _, c := range object.List(status["conditions"]) {
		types = append(types, c["type"].(string))
	}
	return types
}

// TestConditionsOfOthersAreEverywhere: of stored objects and of derived pods; a new pod of the slot
// begins without.
func TestConditionsOfOthersAreEverywhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		defer c.close()
		c.runWeb(2)
		n1, n2 := c.nodes[0], c.nodes[1]
		for _, key := range []cache.Key{
			{Resource: state.Deployments, Namespace: "default", Name: "web"}, {Resource: state.Nodes, Name: "n2"},
			{Resource: state.Pods, Namespace: "default", Name: n1.podOn(n2)},
		} {
			o, _ := n1.cfg.Cache.Get(key)
			old := o.Value()
			meta := old["metadata"].(map[string]any)
			write := func(old, conditions []any) {
				t.Helper()
				m := holonv1.Mutation{Key: key, UID: meta["uid"].(string), Status: true}
				m.Old, m.New = map[string]any{"status": map[string]any{"conditions": old}}, map[string]any{"status": map[string]any{"conditions": conditions}}
				if _, err := n1.Mutate(t.Context(), m); err != nil {
					t.Fatal(err)
				}
			}
			theirs := []any{map[string]any{"type": "example.com/Seen", "status": "True"}, map[string]any{"type": "Ready", "status": "False"}}
			write(nil, theirs)
			shown := func(m *member) bool { return slices.Contains(m.conditions(key), "example.com/Seen") }
			c.await(key.Resource+": the condition on both nodes", func() bool { return shown(n1) && shown(n2) })
			o, _ = n1.cfg.Cache.Get(key)
			if now := o.Value()["metadata"].(map[string]any); now["generation"] != meta["generation"] {
				t.Errorf("%v: a status makes generation %v of %v", key, now["generation"], meta["generation"])
			}
			write(theirs, nil)
			c.await(key.Resource+": the condition is taken away", func() bool { return !shown(n1) && !shown(n2) })
		}
	})
}

// slowToAnswer is a runtime like a Podman that is still starting.
type slowToAnswer struct{ runtime.Runtime }

func (slowToAnswer) Info(ctx context.Context) (runtime.Info, error) {
	<-ctx.Done()
	return runtime.Info{}, runtime.ErrSlow
}

// 'holon kubeconfig --user' takes its servers from the status, and scripts run it as soon as the API answers.
func TestANodeNamesItsAPIBeforeItsRuntimeAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const server = "https://10.0.0.1:6443"
		c := newCluster(t, 1)
		defer c.close()
		n := c.nodes[0]
		n.down()
		n.configure = func(cfg *Config) { cfg.Runtime = slowToAnswer{cfg.Runtime} }
		n.up()
		n.SetServer(server)
		synctest.Wait()
		status, err := n.Backend().Status(t.Context())
		if endpoints := status.Endpoints(); err != nil || len(endpoints) != 1 || endpoints[0].URL != server {
			t.Errorf("its endpoints are %v, %v", endpoints, err)
		}
	})
}
