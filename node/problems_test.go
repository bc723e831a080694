package node

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/node/api/view"
	"holon/runtime/runtimetest"
)

// TestEveryNodeHasTheSameProblems, also those that only one node can see, and wakes who waits for them.
func TestEveryNodeHasTheSameProblems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		defer c.close()
		n1, n2 := c.nodes[0], c.nodes[1]
		lists := func(m *member, want string) {
			t.Helper()
			c.await(m.id.Name+" lists "+want, func() bool { return m.problems() == want })
		}
		lists(n1, "")
		woken := make(chan []view.Problem, 1)
		go func() {
			list, _ := n1.monitor.Explainer.AwaitProblems(t.Context(), nil)
			woken <- list
		}()
		c.runWeb(3) // a start is none
		n2.Node.host.SetTroubles("test", []state.Trouble{{Reason: "FirewallBlocks", Text: "other machines cannot reach 80/tcp"}})
		if list := <-woken; len(list) != 1 || list[0].ID != "node/n2/FirewallBlocks" {
			t.Errorf("n1 was woken for %+v", list)
		}
		n2.Node.host.SetTroubles("test", nil)

		for _, m := range c.nodes {
			m.host.Do(func(h *runtimetest.Host, _ time.Duration) { h.SetImageMissing("nowhere", true) })
		}
		for _, image := range []string{"nowhere", "crash"} {
			if err := n1.create(state.Deployments, image, deploymentOf(image, 1)); err != nil {
				t.Fatal(err)
			}
		}
		for _, m := range c.nodes {
			lists(m, "deployments/default/crash Crashing, deployments/default/nowhere ImageMissing")
		}
	})
}

func (m *member) problems() string {
	var got []string
	for _, p := range m.monitor.Explainer.Problems() {
		got = append(got, p.ID+" "+p.Reason)
	}
	return strings.Join(got, ", ")
}

func TestCleanRebootsAreNoCrashLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		defer c.close()
		m := c.nodes[0]
		c.runWeb(1)
		for reboots := 1; reboots <= 3; reboots++ {
			m.shutDown()
			m.reboot()
			c.await("the pod is ready again", func() bool { return len(m.readyPods()) == 1 && m.running() == 1 })
			if got := m.problems(); got != "" || m.containers()[0].Attempt != reboots {
				t.Fatalf("after %d reboots there is %+v, and the problems are %q", reboots, m.containers(), got)
			}
		}
	})
}

// TestWhatLastsIsListedForTheFirstWhoAsks, and on a node that has not made the Event.
func TestWhatLastsIsListedForTheFirstWhoAsks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		defer c.close()
		n1 := c.nodes[0]
		site := map[string]any{"data": map[string]any{"page": "hello"}}
		must(t, n1.create(state.ConfigMaps, "site", site))
		must(t, n1.create(state.Pods, "lone", map[string]any{"spec": map[string]any{
			"volumes": []any{map[string]any{"name": "site", "configMap": map[string]any{"name": "site"}}},
			"containers": []any{map[string]any{
				"name": "app", "image": "web", "command": []any{"run"}, "volumeMounts": []any{map[string]any{"name": "site", "mountPath": "/site"}},
			}},
		}}))
		c.await("the pod is ready", func() bool { return len(n1.readyPods()) == 1 })
		must(t, n1.remove(state.ConfigMaps, "site"))
		must(t, n1.create(state.Quotas, "none", map[string]any{"spec": map[string]any{"hard": map[string]any{"pods": "1"}}}))
		must(t, n1.create(state.Deployments, "web", deployment(1)))
		must(t, n1.create(state.Ingresses, "site", map[string]any{"spec": map[string]any{
			"defaultBackend": map[string]any{"service": map[string]any{"name": "typo", "port": map[string]any{"number": int64(80)}}},
		}}))
		time.Sleep(2 * time.Minute)
		for _, m := range c.nodes {
			const want = "deployments/default/web Unschedulable, ingresses/default/site IngressNoBackend, pods/default/lone/FailedMount FailedMount"
			if got := m.problems(); got != want {
				t.Errorf("%s lists %q, want %q", m.id.Name, got, want)
			}
		}
		must(t, n1.create(state.ConfigMaps, "site", site))
		must(t, n1.remove(state.Quotas, "none"))
		must(t, n1.remove(state.Ingresses, "site"))
		c.await("all is well", func() bool { return n1.problems()+c.nodes[1].problems() == "" })
	})
}
