package workload_test

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/scheduler"
)

// place plans a workload in a view of empty nodes, and returns the plan with what else is to be written.
func place(n *parttest.Node, w *state.Workload) (scheduler.Plan, []step.Action) {
	view := &scheduler.View{
		Majority: true, Now: n.Env.Now,
		Refused: func(state.SlotID, string) (string, bool) { return "", false },
	}
	for _, name := range n.Names {
		view.Nodes = append(view.Nodes, &scheduler.Node{
			Name: name, Health: scheduler.Serving, Allocatable: parttest.Room, Level: state.Level,
			Daemon: state.DaemonIndex(name), Slots: map[crdt.UID]int{},
		})
	}
	kind := workload.Of(w)
	slots := kind.Slots(n.Cluster, view, w)
	placed := kind.Place(n.Cluster, view, w, slots)
	actions := kind.Advance(n.Cluster, view, w, slots, &placed)
	return placed, actions
}

// display lists the resources that are published.
type display struct{ resources []string }

func (*display) Outdated(state.Key, any) bool               { return true }
func (*display) Stalled(*state.Workload, state.Counts) bool { return false }
func (d *display) Publish(key state.Key, _ map[string]any, _ uint64) {
	d.resources = append(d.resources, key.Resource())
}

// Each kind is asked for two replicas on three nodes.
func TestKinds(t *testing.T) {
	for resource, want := range map[string]struct {
		traits  workload.Traits
		placed  int
		podName string
		shows   []string
		forGood bool // an eviction is
	}{
		state.ReplicaSets:  {workload.Traits{}, 2, `^web-\w{5}$`, []string{state.ReplicaSets}, false},
		state.Deployments:  {workload.Traits{}, 2, `^web-\w+-\w{5}$`, []string{state.Deployments, state.ReplicaSets}, false},
		state.DaemonSets:   {workload.Traits{PerNode: true}, 3, `^web-\w{5}$`, []string{state.DaemonSets, state.ControllerRevisions}, false},
		state.StatefulSets: {workload.Traits{Exclusive: true, Ordinal: true, Coupled: true}, 1, `^web-0$`, []string{state.StatefulSets, state.ControllerRevisions}, false},
		state.Jobs:         {workload.Traits{Finite: true, Coupled: true}, 2, `^web-\w{5}$`, []string{state.Jobs}, true},
		state.Pods:         {workload.Traits{IsPod: true}, 1, `^web$`, nil, true},
	} {
		t.Run(resource, func(t *testing.T) {
			n, d := parttest.New(t, 3), &display{}
			w := n.Workload(resource, "web", 2)
			n.Do(n.Cluster.Revise(w))
			kind, run := workload.Of(w), n.Ready(w, 0, "n0")
			if placed, _ := place(n, w); kind.Traits() != want.traits || len(placed.Decisions) != want.placed {
				t.Errorf("it is %+v and places %d slots, want %+v and %d", kind.Traits(), len(placed.Decisions), want.traits, want.placed)
			}
			if name := kind.PodName(w, run.Slot, run.Revision, run.Run); !regexp.MustCompile(want.podName).MatchString(name) {
				t.Errorf("its pod is named %s, want %s", name, want.podName)
			}
			if kind.Show(n.Cluster, nil, w, &workload.Summary{}, d); !slices.Equal(d.resources, want.shows) {
				t.Errorf("it shows %v, want %v", d.resources, want.shows)
			}
			if written := kind.Evicted(n.Cluster, w, &state.Slot{}, run.Run, "why"); written != nil != want.forGood {
				t.Errorf("an eviction writes %v", slices.Collect(maps.Keys(written)))
			}
		})
	}
}

func TestAStatefulSetStartsOneSlotAfterTheOther(t *testing.T) {
	n := parttest.New(t, 2)
	w := n.Workload(state.StatefulSets, "db", 3)
	n.Home(w, 0, "n1")
	if placed, _ := place(n, w); len(placed.Decisions) != 0 || placed.Reasons[1].Text != "starts once db-0 is ready" {
		t.Errorf("before db-0 is ready the plan is %+v", placed)
	}
	n.Runs("n1", n.Ready(w, 0, "n1"))
	if placed, _ := place(n, w); len(placed.Decisions) != 1 || placed.Decisions[0].Slot.Index != 1 {
		t.Errorf("after that it is %+v, want slot 1 alone", placed)
	}
}

func TestADeploymentSurgesOneSlotAtATime(t *testing.T) {
	n := parttest.New(t, 2)
	old := n.Workload(state.Deployments, "web", 2, "spec: {strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}}")
	n.Do(n.Cluster.Revise(old))
	n.Home(old, 0, "n1")
	n.Home(old, 1, "n1")
	n.Runs("n1", n.Ready(old, 0, "n1"), n.Ready(old, 1, "n1"))
	w := n.Workload(state.Deployments, "web", 2, "spec: {template: {metadata: {labels: {version: two}}}}")
	n.Do(n.Cluster.Revise(w))
	_, actions := place(n, w)
	if want := (state.Run{Revision: w.Revision, Prev: old.Revision}); len(actions) != 1 || actions[0].(workload.SetRun).Run != want {
		t.Fatalf("the rollout begins with %v, want one slot with %+v", actions, want)
	}
	n.Do(actions)
	if _, actions := place(n, w); len(actions) != 0 {
		t.Errorf("before the new pod is ready it goes on with %v", actions)
	}
}

func TestAJobRetriesAfterItsBackOff(t *testing.T) {
	n := parttest.New(t, 1)
	w := n.Workload(state.Jobs, "work", 1)
	n.Home(w, 0, "n0")
	failed := map[string][]byte{state.AttemptPath(0, n.Ready(w, 0, "n0").Run): state.EncodeRegister(state.Attempt{Node: "n0"})}
	if err := n.Env.Set(w.Key, w.ObjectUID, failed); err != nil {
		t.Fatal(err)
	}
	w = n.Catalog.Workload(w.UID)
	if placed, actions := place(n, w); len(actions) != 0 || placed.Again != n.Env.Now+10*time.Second {
		t.Errorf("at once it writes %v, and plans again in %v", actions, placed.Again-n.Env.Now)
	}
	n.Settle(10 * time.Second)
	if _, actions := place(n, w); len(actions) != 1 || actions[0].(workload.SetRun).Run.Nonce != 1 {
		t.Errorf("after the back-off it writes %v, want a new run", actions)
	}
}

func TestACronJobMakesOneJobForEachTimeThatIsDue(t *testing.T) {
	n := parttest.New(t, 1)
	start := time.Date(2030, 1, 1, 0, 0, 30, 0, time.UTC)
	n.Env.Clocks.HearOwn(start.UnixMilli(), n.Env.Now)
	uid := n.Apply(parttest.Key(state.CronJobs, "tick"),
		"spec: {schedule: '* * * * *', jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: app}]}}}}}")
	for _, after := range []time.Duration{0, 29 * time.Second, time.Second, time.Second} {
		n.Settle(after)
		actions, _ := n.Cluster.PlanCron(n.Catalog.CronJob(uid))
		n.Do(actions)
	}
	if jobs, want := n.Catalog.JobsOf(uid), fmt.Sprint("tick-", start.Unix()/60+1); len(jobs) != 1 || jobs[0].Name != want {
		t.Errorf("it has made %d jobs, want %s alone", len(jobs), want)
	}
}

func (*display) OverQuota(*state.Workload) string { return "" }
