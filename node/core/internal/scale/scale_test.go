package scale

import (
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/show"
	"holon/node/core/internal/storage"
	"holon/runtime"
	"holon/scheduler"
)

// halfBusy aims at pods that use 50m of the 100m that they request.
const halfBusy = `spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, minReplicas: 1, maxReplicas: 9,
  metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}]}`

var autoscaler = parttest.Key(state.Autoscalers, "web")

// newController has an autoscaler of a Deployment with one pod that serves here. This node is the last to schedule it.
func newController(t *testing.T, members int) (*parttest.Node, *Controller, *state.Workload) {
	n := parttest.New(t, members)
	collector, st := gc.New(n.Env, n.Roster, n.Catalog), storage.New(n.Env, n.Roster, n.Catalog, nil)
	pl := plan.New(n.Cluster, collector, st, plan.Config{LostAfter: time.Hour})
	c := New(n.Cluster, pl, show.New(n.Cluster, collector, st, pl).Board())
	n.Readers[state.Autoscalers], n.Parts = c.ReadAutoscaler, []parttest.Part{st, pl, c}
	n.Idle()
	w := n.Workload(state.Deployments, "web", 1)
	for scheduler.Rank(w.UID, n.Names, "n0") != members-1 {
		n.Delete(w.Key)
		w = n.Workload(state.Deployments, "web", 1)
	}
	n.Home(w, 0, "n0")
	n.Runs("n0", n.Ready(w, 0, "n0"))
	n.Apply(autoscaler, halfBusy)
	n.Settle(time.Second)
	return n, c, w
}

// uses answers a survey with the millicores of the pod, and returns the replicas after that.
func uses(n *parttest.Node, c *Controller, w *state.Workload, millicores int64) int {
	c.Surveyed(map[runtime.RunID][]Used{runtime.RunID(n.Ready(w, 0, "n0").Run): {{Container: "main", CPU: millicores * 1e6}}})
	return n.Catalog.Workload(w.UID).Replicas
}

func TestReplicasFollowWhatPodsUse(t *testing.T) {
	for millicores, want := range map[int64]int{50: 1, 150: 3} {
		n, c, w := newController(t, 1)
		got := uses(n, c, w, millicores)
		if said := c.Report(); got != want || len(said) != 1 || said[0].Desired != want {
			t.Errorf("at %dm there are %d replicas and it reports %+v, want %d", millicores, got, said, want)
		}
	}
}

func TestSurveysArePacedAndAskedAgainIfUnanswered(t *testing.T) {
	n, c, w := newController(t, 1)
	expect := func(after time.Duration, want bool) {
		t.Helper()
		if n.Settle(after); c.TakeSurvey() != want {
			t.Errorf("a survey is asked for: %v", !want)
		}
	}
	expect(0, true)
	expect(surveyMax-1, false)
	expect(1, true)
	uses(n, c, w, 50)
	expect(scaleEvery-1, false)
	expect(1, true)
}

func TestAStandbyActsOnlyWhileTheSchedulerIsAway(t *testing.T) {
	n, c, w := newController(t, 2)
	if c.TakeSurvey() || uses(n, c, w, 150) != 1 {
		t.Error("it acts beside the scheduler")
	}
	n.Loses("n1")
	if n.Settle(scaleEvery); !c.TakeSurvey() || uses(n, c, w, 150) != 3 {
		t.Error("it does not act in its place")
	}
	n.Regains("n1")
	if n.Settle(scaleEvery); len(c.Report()) != 0 {
		t.Errorf("with the scheduler back it still reports %+v", c.Report())
	}
}

func TestTwoAutoscalersOfOneWorkloadDoNothingAndSaySoOnce(t *testing.T) {
	n, c, w := newController(t, 1)
	n.Apply(parttest.Key(state.Autoscalers, "other"), halfBusy)
	uses(n, c, w, 150)
	if got := uses(n, c, w, 150); got != 1 || n.Facts("AmbiguousSelector") != 2 {
		t.Errorf("there are %d replicas and %d warnings, want 1 and one for each", got, n.Facts("AmbiguousSelector"))
	}
}

func TestAudit(t *testing.T) {
	n, c, w := newController(t, 1)
	uses(n, c, w, 50)
	parttest.Plant(t, c.Audit, "not shown so", func() {
		n.Unnoted(func() { n.Say("n0", state.NodeStatus{Scaled: c.Report()}) })
	})
}
