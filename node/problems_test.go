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
			c.await(m.id.Name+" lists "+want, func() bool {
				var got []string
				for _, p := range m.monitor.Explainer.Problems() {
					got = append(got, p.ID+" "+p.Reason)
				}
				return strings.Join(got, ", ") == want
			})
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
