package testnet

import (
	"fmt"
	"testing"
	"time"

	"holon/crdt/state"
)

// autoscaled is a stage with a Deployment of two pods and its autoscaler.
func autoscaled(t *testing.T, nodes int, bug Bug) *stage {
	s := newStage(t, nodes)
	s.cfg.Bug = bug
	if bug != NoBug {
		for _, n := range s.nodes { // which know of the bug from their start
			s.crash(n, false)
			n.start()
		}
		s.Run(5 * time.Second)
	}
	s.deploy(s.node(1), "web", "web", map[string]any{"replicas": int64(2)})
	s.loadOf(100)
	s.put(s.node(1), state.MakeKey(state.Autoscalers, "default", "web"), autoscaler("web", 1, 10, 0))
	s.within(30*time.Second, "two pods", s.whole(deployment("web"), 2))
	return s
}

// loadOf has clients on all sides ask for so much.
func (s *stage) loadOf(load int64) { s.scaling.load = func(int, string) int64 { return load } }

// shows is what a node shows of the autoscaler.
func (s *stage) shows(node int) string {
	status, _ := s.node(node).shown[state.MakeKey(state.Autoscalers, "default", "web")]["status"].(map[string]any)
	return fmt.Sprint(status["currentReplicas"], " ", status["desiredReplicas"], " ", status["currentMetrics"])
}

// An autoscaler follows the load, and not where it does not know it.
func TestAnAutoscalerFollowsTheLoad(t *testing.T) {
	s, web := autoscaled(t, 3, NoBug), deployment("web")
	s.loadOf(300)
	s.within(time.Minute, "six pods", s.whole(web, 6))
	s.Run(20 * time.Second)
	const want = "6 6 [map[resource:map[current:map[averageValue:50m] name:cpu] type:Resource]]"
	for i := range s.nodes {
		if got := s.shows(i + 1); got != want {
			t.Errorf("n%d shows %s, want %s", i+1, got, want)
		}
	}
	s.scaling.silent["n2"] = true
	s.loadOf(20)
	s.always(3*time.Minute, "six pods while n2 does not say what its pods use", s.whole(web, 6))
	s.scaling.silent["n2"] = false
	s.within(time.Minute, "one pod", s.whole(web, 1))
}

// afterTheHeal has two sides of a split choose 8 and 2 replicas, the one side last or the other,
// and returns the fewest that anybody wants from the heal until the next decision.
func afterTheHeal(t *testing.T, bug Bug, lesserLast bool) (fewest int) {
	s, web := autoscaled(t, 4, bug), deployment("web")
	s.loadOf(200)
	s.within(time.Minute, "four pods", s.whole(web, 4))
	s.split([]int{1, 2}, []int{3, 4})
	greater, lesser := int64(200), int64(200)
	s.scaling.load = func(side int, _ string) int64 { return []int64{greater, lesser}[side] }
	s.Run(time.Minute)
	says := func(node int, n string) func() bool {
		return func() bool { return s.node(node).register(web, "/spec/replicas") == n }
	}
	turns := []func(){
		func() { greater = 400; s.within(time.Minute, "eight replicas of the one side", says(1, "8")) },
		func() { lesser = 100; s.within(time.Minute, "two of the other", says(3, "2")) },
	}
	if !lesserLast {
		turns[0], turns[1] = turns[1], turns[0]
	}
	for _, turn := range turns {
		turn()
	}
	s.Run(30 * time.Second)
	s.loadOf(300)
	s.facts.list = nil
	s.net.heal()
	fewest = 8
	for range 6000 {
		s.Run(10 * time.Millisecond)
		for _, f := range s.facts.list {
			switch f.Reason {
			case "SuccessfulRescale":
				if bug == NoBug {
					s.within(time.Minute, "six pods", s.whole(web, 6))
				}
				return fewest
			case "FieldConflict":
				if bug == NoBug {
					t.Errorf("%s says %s", f.node, f.Message)
				}
			}
		}
		met := true
		for _, n := range s.nodes {
			met = met && n.register(web, "/spec/replicas") == s.node(1).register(web, "/spec/replicas")
		}
		if met {
			fewest = min(fewest, len(s.running(web)))
		}
	}
	t.Fatal("nobody has decided since the heal")
	return 0
}

// Each side of a split scales by what it sees. When they meet, the greater number counts until
// the next look: no pod ends that either side needs.
func TestTheGreaterWishCounts(t *testing.T) {
	for _, lesserLast := range []bool{false, true} {
		if fewest := afterTheHeal(t, NoBug, lesserLast); fewest < 8 {
			t.Errorf("%d of 8 pods are left after the heal; the lesser wish came last: %v", fewest, lesserLast)
		}
	}
	if fewest := afterTheHeal(t, LesserWish, true); fewest == 8 {
		t.Error("without the rule that the greater wish counts nothing is lost: the test shows nothing")
	}
}
