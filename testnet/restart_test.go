package testnet

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"holon/node/core"
	contract "holon/node/network"
)

// restarts is a world with a Service whose pods, one on each of three nodes, answer their probes slowly.
type restarts struct{ *stage }

func newRestarts(t *testing.T, takes time.Duration, publishAll bool) restarts {
	t.Helper()
	s := restarts{newStage(t, 3)}
	s.cfg.Services, s.probes.take = true, takes
	for _, n := range s.nodes { // which have a data path from their next start
		s.crash(n, false)
		n.start()
	}
	s.Run(10 * time.Second)
	probe := map[string]any{"tcpSocket": map[string]any{"port": int64(80)}, "timeoutSeconds": int64(20), "periodSeconds": int64(10)}
	s.deploy(s.node(1), "web", "web", map[string]any{"replicas": int64(3), "template": map[string]any{
		"metadata": map[string]any{"labels": map[string]any{"app": "web"}},
		"spec":     map[string]any{"containers": []any{map[string]any{"name": "app", "image": "web", "startupProbe": probe, "readinessProbe": probe}}},
	}})
	s.put(s.node(1), serviceKeys[0], map[string]any{"spec": map[string]any{
		"selector": map[string]any{"app": "web"}, "ports": []any{map[string]any{"port": int64(80), "protocol": "TCP"}},
		"publishNotReadyAddresses": publishAll,
	}})
	s.within(time.Minute, "all pods serve", s.serve("n1", "n2", "n3"))
	s.Run(time.Minute)
	return s
}

// serve reports whether every data path leads to the pods of exactly these nodes.
func (s restarts) serve(nodes ...string) func() bool {
	return func() bool {
		return !slices.ContainsFunc(s.nodes, func(n *Node) bool {
			var ready []string
			if service := n.path.carried(serviceKeys[0]); service != nil {
				for _, e := range slices.DeleteFunc(slices.Clone(service.Endpoints), func(e contract.Endpoint) bool { return !e.Ready }) {
					ready = append(ready, e.Node)
				}
			}
			slices.Sort(ready)
			return !slices.Equal(ready, nodes)
		})
	}
}

// again restarts a daemon as an update does. Its runtime takes a while to list the pods.
func (s restarts) again(n *Node, blind time.Duration) {
	s.ask(n, core.Restarting{For: 30 * time.Second})
	s.Run(100 * time.Millisecond)
	s.crash(n, false)
	s.Run(time.Second)
	n.blindUntil = s.now + blind
	n.start()
}

func TestARestartKeepsPodsInTheirServices(t *testing.T) {
	for _, c := range []struct{ probes, blind time.Duration }{{2 * time.Second, 0}, {15 * time.Second, 0}, {2 * time.Second, 12 * time.Second}} {
		t.Run(fmt.Sprintf("probes take %v, the runtime %v", c.probes, c.blind), func(t *testing.T) {
			s := newRestarts(t, c.probes, false)
			for _, n := range s.nodes {
				s.again(n, c.blind)
				s.always(40*time.Second, "all pods serve", s.serve("n1", "n2", "n3"))
				if !n.w.services.current(n) {
					t.Errorf("%s has not told its data path anything", n.name)
				}
			}
		})
	}
}

// A pod keeps what it had, and no more: it leaves at its failure threshold, and one that was out stays out.
func TestARestartKeepsProbesInCharge(t *testing.T) {
	s := newRestarts(t, 2*time.Second, false)
	s.probes.ails[ailment{"n2", "Readiness"}] = false
	s.again(s.node(2), 0)
	s.always(15*time.Second, "two failures of three change nothing", s.serve("n1", "n2", "n3"))
	s.within(15*time.Second, "the third does", s.serve("n1", "n3"))
	s.again(s.node(2), 0)
	s.always(30*time.Second, "it stays out", s.serve("n1", "n3"))
	clear(s.probes.ails)
	s.within(15*time.Second, "until it is well", s.serve("n1", "n2", "n3"))
}

// A Service that publishes all pods says nothing about their readiness.
func TestARestartTrustsNoServiceThatPublishesAll(t *testing.T) {
	s := newRestarts(t, 2*time.Second, true)
	ready := func() bool {
		return slices.ContainsFunc(s.services.backends(), func(b backend) bool { return b.node == s.node(2) && podReady(s.node(1).shown[b.pod]) })
	}
	s.probes.ails[ailment{"n2", "Readiness"}] = false
	s.within(time.Minute, "the pod is not ready", func() bool { return !ready() })
	s.again(s.node(2), 0)
	s.always(30*time.Second, "it stays so", func() bool { return !ready() })
}

// A machine that loses power during a restart is waited for as long as it had asked, and no longer. The checks allow for that.
func TestARestartThatNeverEnds(t *testing.T) {
	s := newRestarts(t, 2*time.Second, false)
	gone := s.node(3)
	s.deploy(s.node(1), "db", "web", only(gone.name, 1, container("web")))
	s.within(10*time.Second, "a pod that can run nowhere else", s.whole(deployment("db"), 1))
	s.Run(time.Second)
	s.faults.announceRestart(gone)
	s.Run(100 * time.Millisecond)
	s.faults.cutPower(gone)
	s.services.connectAll(nil)
	s.verdict.greenIsTrue()
	s.within(s.reach.believedFor(), "its pod leaves the Service", func() bool {
		return !slices.ContainsFunc(s.node(1).path.carried(serviceKeys[0]).Endpoints, func(e contract.Endpoint) bool { return e.Node == gone.name && e.Ready })
	})
}
