package show

import (
	"fmt"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/storage"
)

// node has a Deployment with two replicas on n1, which has not reported them yet.
type node struct {
	*parttest.Node
	pr  *Presenter
	w   *state.Workload
	api map[state.Key]map[string]any // what a reader has
}

func newNode(t *testing.T) *node {
	n := &node{Node: parttest.New(t, 2), api: map[state.Key]map[string]any{}}
	collector, st := gc.New(n.Env, n.Roster, n.Catalog), storage.New(n.Env, n.Roster, n.Catalog, nil)
	pl := plan.New(n.Cluster, collector, st, plan.Config{LostAfter: time.Hour})
	n.pr = New(n.Cluster, collector, st, pl)
	n.Parts = []parttest.Part{st, pl, n.pr}
	n.Idle()
	n.w = n.Workload(state.Deployments, "web", 2, "spec: {progressDeadlineSeconds: 600}")
	n.Home(n.w, 0, "n1")
	n.Home(n.w, 1, "n1")
	n.watch(0)
	return n
}

// watch lets time pass, and counts what is published or retracted by resource.
func (n *node) watch(after time.Duration) map[string]int {
	n.Settle(after)
	objects, _ := n.pr.Take()
	count := map[string]int{}
	for _, o := range objects {
		count[o.Key.Resource()]++
		if n.api[o.Key] = o.Value; o.Value == nil {
			delete(n.api, o.Key)
		}
	}
	return count
}

func (n *node) pod(index state.SlotIndex) state.Key {
	return parttest.Key(state.Pods, n.Ready(n.w, index, "n1").Name)
}

// field prints a field of an object that is shown.
func (n *node) field(key state.Key, section, name string) string {
	fields, _ := n.api[key][section].(map[string]any)
	return fmt.Sprint(fields[name])
}

func TestARunChangesOnlyItsOwnPodAndTheCounts(t *testing.T) {
	n := newNode(t)
	n.Runs("n1", n.Ready(n.w, 0, "n1"))
	if got := n.watch(0); got[state.Pods] != 1 || got[state.Deployments] != 1 {
		t.Errorf("published %v, want one pod and its Deployment", got)
	}
	got := n.field(n.pod(0), "status", "phase") + " " + n.field(n.pod(1), "status", "phase") + " " + n.field(n.w.Key, "status", "readyReplicas")
	if want := "Running Pending 1"; got != want {
		t.Errorf("the phases and the ready replicas are %q, want %q", got, want)
	}
	n.Runs("n1", n.Ready(n.w, 0, "n1"))
	if got := n.watch(0); len(got) != 0 {
		t.Errorf("the same status again publishes %v", got)
	}
}

func TestAPodOutlivesItsWorkloadUntilItEndsOrIsDismissed(t *testing.T) {
	n := newNode(t)
	first, second := n.pod(0), n.pod(1)
	n.Runs("n1", n.Ready(n.w, 0, "n1"), n.Ready(n.w, 1, "n1"))
	n.watch(0)
	n.Delete(n.w.Key)
	if n.watch(0); len(n.api) != 2 || n.field(first, "metadata", "deletionTimestamp") == "<nil>" {
		t.Fatalf("shown are %v, want two pods that are terminating", n.api)
	}
	n.pr.Dismiss(first, "")
	if n.watch(0); n.api[first] != nil || n.api[second] == nil {
		t.Errorf("after the first is dismissed, shown are %v", n.api)
	}
	n.Runs("n1")
	if n.watch(0); len(n.api) != 0 {
		t.Errorf("after both have ended, shown are %v", n.api)
	}
}

// A node that has missed a handover reports the pod under its former workload, which is long gone.
func TestAnEndingPodIsShownByOneWorkloadAtATime(t *testing.T) {
	for _, former := range []crdt.UID{{15: 1}, {0xff, 0xff}} { // which is derived before the present one, and after it
		n := newNode(t)
		pod, run := n.pod(0), n.Ready(n.w, 0, "n1")
		n.Runs("n1", run)
		n.watch(0)
		run.Slot.Workload = former
		n.Runs("n1", run)
		n.Delete(n.w.Key)
		if n.watch(0); n.api[pod] == nil {
			t.Errorf("%s: the pod is not shown while it ends", former)
		}
		n.Runs("n1")
		if n.watch(0); len(n.api) != 0 {
			t.Errorf("%s: after its end, shown are %v", former, n.api)
		}
	}
}

// While a bare pod moves, two nodes report a run under its one name.
func TestAMovingBarePodIsShownOnceAndAtItsHome(t *testing.T) {
	for _, move := range []struct{ from, to string }{{"n0", "n1"}, {"n1", "n0"}} {
		n := newNode(t)
		w := n.Workload(state.Pods, "bare", 1)
		n.Home(w, 0, move.to)
		old, next := n.Ready(w, 0, move.from), n.Ready(w, 0, move.to)
		next.Phase, next.Ready = state.Pending, false
		n.Runs(move.from, old)
		n.Runs(move.to, next)
		if got, at := n.watch(0)[state.Pods], n.field(w.Key, "spec", "nodeName"); got != 1 || at != move.to {
			t.Errorf("%v: published %d pods, the last on %s", move, got, at)
		}
		n.Home(w, 0, move.from)
		n.Runs(move.to)
		n.watch(0)
		if phase := n.field(w.Key, "status", "phase"); phase != "Running" {
			t.Errorf("%v: after the move is called off the pod is %s", move, phase)
		}
	}
}

func TestAStalledRolloutIsShownByTimeAlone(t *testing.T) {
	n := newNode(t)
	if got := n.watch(n.w.Deadline - 1); len(got) != 0 {
		t.Errorf("before the deadline it publishes %v", got)
	}
	if got := n.watch(1); got[state.Deployments] != 1 {
		t.Errorf("at the deadline it publishes %v, want the Deployment", got)
	}
}

func (n *node) putBudget() state.Key {
	key := parttest.Key(state.Budgets, "web")
	n.Apply(key, "spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}")
	n.watch(0)
	return key
}

func TestABudgetFollowsItsPods(t *testing.T) {
	n := newNode(t)
	key := n.putBudget()
	before := n.field(key, "status", "disruptionsAllowed")
	n.Runs("n1", n.Ready(n.w, 0, "n1"), n.Ready(n.w, 1, "n1"))
	if n.watch(0); before != "0" || n.field(key, "status", "disruptionsAllowed") != "1" {
		t.Errorf("it allowed %s disruptions and then %s, want 0 and 1", before, n.field(key, "status", "disruptionsAllowed"))
	}
}

func TestAudit(t *testing.T) {
	for want, fault := range map[string]func(*node){
		"shown is":                 func(n *node) { n.Unnoted(func() { n.Runs("n1", n.Ready(n.w, 0, "n1")) }) },
		"is gone, and still shown": func(n *node) { n.pr.objects[n.w.UID][n.pod(7)] = true },
		"counts {Expected":         func(n *node) { n.pr.budgets[parttest.Key(state.Budgets, "web")].sum.Healthy++ },
	} {
		n := newNode(t)
		n.putBudget()
		parttest.Plant(t, n.pr.Audit, want, func() { fault(n) })
	}
}
