package testnet

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/testnet/testenv"
)

// A rollout on nodes with little or no room finishes within its bounds, and without moving most of its slots to other homes.
func TestARolloutOnFullNodes(t *testing.T) {
	testenv.Need(t, testenv.Time)
	for _, c := range []struct{ nodes, replicas, surge, unavailable int }{
		{nodes: 1, replicas: 20, surge: 5, unavailable: 1},
		{nodes: 3, replicas: 60, surge: 15, unavailable: 15},
		{nodes: 3, replicas: 60, surge: 15, unavailable: 1},
		{nodes: 3, replicas: 59, surge: 15, unavailable: 0},
		{nodes: 5, replicas: 90, surge: 23, unavailable: 22},
		{nodes: 5, replicas: 90, surge: 23, unavailable: 0},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			s, web := newStage(t, c.nodes), deployment("web")
			spec := rolling(c.replicas, c.surge, c.unavailable)
			s.deploy(s.node(1), "web", "web", spec)
			s.Run(20 * time.Second)
			placed := s.count("Scheduled")
			s.deploy(s.node(1), "web", "web:2", spec)
			took := s.rollsOut(web, "web:2", c.replicas, c.unavailable)
			moves := s.count("Scheduled") - placed
			if t.Logf("%v, %d moves", took, moves); moves > c.replicas {
				t.Errorf("%d replicas got %d new homes", c.replicas, moves)
			}
		})
	}
}

// Without room or leave to stop a pod, one new pod waits and says why. The rollout goes on when another workload makes room.
func TestARolloutWaitsForRoom(t *testing.T) {
	s, web := newStage(t, 2), deployment("web")
	s.deploy(s.node(1), "rest", "web", rolling(20, 1, 0))
	s.deploy(s.node(1), "web", "web", rolling(20, 10, 0))
	s.Run(20 * time.Second)
	s.deploy(s.node(1), "web", "web:2", rolling(20, 10, 0))
	s.always(time.Minute, "all old pods run", func() bool { return s.serving(s.uid(web), "web") == 20 })
	pending := 0
	for _, pod := range s.node(2).pictures() {
		if pod["status"].(map[string]any)["phase"] == "Pending" {
			pending++
		}
	}
	if pending != 1 {
		t.Errorf("%d pods are pending, want 1", pending)
	}
	s.deploy(s.node(1), "rest", "web", rolling(10, 1, 0))
	if took := s.rollsOut(web, "web:2", 20, 0); took > time.Minute {
		t.Errorf("with room for ten more pods, the rollout took %v of simulated time", took)
	}
}

// Large workloads gather the changes of their runs. None may be lost on the way to a plan, or to what is shown.
func TestLargeWorkloadsStartRollOutAndEnd(t *testing.T) {
	testenv.Need(t, testenv.Time)
	const nodes, replicas = 12, 210
	for resource, spec := range map[string]map[string]any{
		state.Deployments:  rolling(replicas, 50, 50),
		state.StatefulSets: {"replicas": int64(replicas), "podManagementPolicy": "Parallel", "updateStrategy": map[string]any{"rollingUpdate": map[string]any{"maxUnavailable": int64(50)}}},
	} {
		t.Run(resource, func(t *testing.T) {
			s, b := newStage(t, nodes), badTemplate{key: state.MakeKey(resource, "default", "web"), spec: spec}
			s.cfg.Busy = 20 * time.Millisecond
			b.give(s, "web")
			s.showsPods(replicas)
			for range 25 { // they start, and gather
				s.Run(200 * time.Millisecond)
				s.audited()
			}
			s.Run(10 * time.Second)
			b.give(s, "web:2")
			s.rollsOut(b.key, "web:2", replicas, 50)
			s.Run(5 * time.Second)
			for _, n := range s.nodes {
				if shown := len(n.pictures()); shown != replicas {
					t.Errorf("%s shows %d pods, want %d", n.name, shown, replicas)
				}
			}
			if !s.audited() {
				t.Error("what the nodes keep is not what follows from their records")
			}
			s.ask(s.node(2), core.Mutate{Key: b.key, UID: s.uid(b.key), Delete: true})
			s.showsPods(0)
		})
	}
}

func TestALargeJobCompletes(t *testing.T) {
	testenv.Need(t, testenv.Time)
	const nodes, pods = 12, 210
	s := newStage(t, nodes)
	s.cfg.Busy = 20 * time.Millisecond
	s.employ(s.node(1), "sum", "done", map[string]any{"completions": int64(pods), "parallelism": int64(pods)})
	s.within(time.Minute, "the end of the Job", func() bool {
		s.Run(200 * time.Millisecond)
		return s.audited() && s.everywhere(func(n *Node) bool { return n.has("sum", "Complete", "") })()
	})
	if starts := s.starts(); len(starts) != pods || slices.Max(slices.Collect(maps.Values(starts))) > 1 {
		t.Errorf("each of %d slots is to start once: %v", pods, starts)
	}
	s.showsPods(pods)
}

// showsPods waits until all nodes show so many pods, and audits them on the way.
func (s *stage) showsPods(want int) {
	s.t.Helper()
	s.within(time.Minute, fmt.Sprint(want, " pods on every node"), func() bool {
		s.Run(200 * time.Millisecond)
		return s.audited() && s.everywhere(func(n *Node) bool { return len(n.pictures()) == want })()
	})
}

func rolling(replicas, surge, unavailable int) map[string]any {
	return map[string]any{"replicas": int64(replicas), "strategy": map[string]any{
		"rollingUpdate": map[string]any{"maxSurge": int64(surge), "maxUnavailable": int64(unavailable)},
	}}
}

// rollsOut waits until each slot runs once, with an image, and fails if too many are without a pod on the way.
func (s *stage) rollsOut(key state.Key, image string, replicas, unavailable int) time.Duration {
	s.t.Helper()
	return s.within(10*time.Minute, "the end of the rollout", func() bool {
		s.Run(40 * time.Millisecond)
		pods, slots, updated := s.running(key), map[state.SlotID]bool{}, 0
		for _, p := range pods {
			if slots[p.slot] = true; p.Containers[0].Image == image {
				updated++
			}
		}
		if len(slots) < replicas-unavailable {
			s.t.Fatalf("%d of %d replicas run, and at most %d may be missing", len(slots), replicas, unavailable)
		}
		return updated == replicas && len(pods) == replicas
	})
}
