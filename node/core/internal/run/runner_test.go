package run

import (
	"slices"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/agreement/fences"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/storage"
	"holon/node/network"
	"holon/runtime"
)

const orphanGrace = 30 * time.Second

type noServices struct{}

func (noServices) InNamespace(string) []network.Service { return nil }
func (noServices) Lasting(string) []network.Service     { return nil }
func (noServices) API() network.Service                 { return network.Service{Ports: make([]network.Port, 1)} }
func (noServices) LeadTo(*state.Workload, string) bool  { return false }

// newRunner makes n0 among idle nodes, with a runtime that has no pods.
func newRunner(t *testing.T, members int) (*parttest.Node, *Runner) {
	n, rn := bootRunner(t, members)
	rn.Observe(nil)
	n.Settle(0)
	return n, rn
}

// bootRunner is newRunner before the runtime has listed its pods.
func bootRunner(t *testing.T, members int) (*parttest.Node, *Runner) {
	n := parttest.New(t, members)
	n.Env.Host.Runtime.Name, n.Env.Host.Allocatable = "fake", parttest.Room
	st := storage.New(n.Env, n.Roster, n.Catalog, nil)
	pl := plan.New(n.Cluster, gc.New(n.Env, n.Roster, n.Catalog), st, plan.Config{LostAfter: time.Hour})
	rn := New(n.Cluster, st, pl, fences.New(n.Env, n.Roster, n.Cluster.Votes, nil), noServices{}, Config{OrphanGrace: orphanGrace})
	n.Readers[state.Claims], n.Parts = st.ReadClaim, []parttest.Part{st, pl, rn}
	n.Idle()
	return n, rn
}

// orders lets time pass, checks what is ordered, and returns that.
func orders(t *testing.T, n *parttest.Node, rn *Runner, after time.Duration, want ...OrderKind) []Order {
	t.Helper()
	n.Settle(after)
	got := rn.Take().Orders
	if !slices.EqualFunc(got, want, func(o Order, kind OrderKind) bool { return o.Kind == kind }) {
		t.Fatalf("ordered %+v, want %v", got, want)
	}
	return got
}

// running is the pod that an order has made.
func running(o Order) runtime.Status {
	return runtime.Status{ID: o.Run, Slot: o.Spec.Slot, Containers: []runtime.ContainerStatus{{Name: "main", State: runtime.Running}}}
}

func TestAPodIsMadeOnceAndStoppedWithItsWorkload(t *testing.T) {
	n, rn := newRunner(t, 1)
	w := n.Workload(state.Deployments, "web", 1)
	ensure := orders(t, n, rn, 0, Ensure)[0]
	rn.Observe([]runtime.Status{running(ensure)})
	rn.Ordered(ensure, nil)
	orders(t, n, rn, time.Minute)
	n.Delete(w.Key)
	rn.Ordered(orders(t, n, rn, 0, Stop)[0], nil)
	if orders(t, n, rn, 0); len(rn.Report()) != 0 {
		t.Errorf("it still reports %+v", rn.Report())
	}
}

func TestStartsUnderWayAreBounded(t *testing.T) {
	n, rn := newRunner(t, 1)
	n.Workload(state.Deployments, "web", startsMax+1)
	first := orders(t, n, rn, 0, slices.Repeat([]OrderKind{Ensure}, startsMax)...)[0]
	rn.Observe([]runtime.Status{running(first)})
	rn.Ordered(first, nil)
	n.Settle(0)
	if next := rn.Take().Orders; len(next) != 1 || next[0].Run == first.Run {
		t.Errorf("after one has ended it orders %+v, want the last pod", next)
	}
}

func TestTheNodeItselfDecidesWhetherThereIsRoom(t *testing.T) {
	n, rn := newRunner(t, 1)
	n.Env.Host.Allocatable.CPU = 150 // less than its status says
	n.Workload(state.Deployments, "web", 2)
	orders(t, n, rn, 0, Ensure)
	if !slices.ContainsFunc(rn.Report(), func(r state.RunStatus) bool { return r.Slot.Index == 1 && r.Refused == "OutOfcpu" }) {
		t.Errorf("it reports %+v, want slot 1 refused", rn.Report())
	}
}

func TestAPodOfAnUnknownWorkloadIsLeftAloneForAWhile(t *testing.T) {
	n, rn := newRunner(t, 1)
	rn.Observe([]runtime.Status{{ID: "stranger"}})
	orders(t, n, rn, orphanGrace-time.Second)
	orders(t, n, rn, time.Second, Stop)
}

func TestAudit(t *testing.T) {
	for want, fault := range map[string]func(*parttest.Node, *Runner){
		"is not listed":       func(_ *parttest.Node, rn *Runner) { clear(rn.table.of) },
		"is a stranger":       func(_ *parttest.Node, rn *Runner) { rn.table.seen["unknown"] = runtime.Status{} },
		"wanted: false, kept": func(n *parttest.Node, _ *Runner) { n.Unnoted(func() { n.Workload(state.Deployments, "web", 0) }) },
	} {
		n, rn := newRunner(t, 1)
		n.Workload(state.Deployments, "web", 1)
		n.Settle(0)
		parttest.Plant(t, rn.Audit, want, func() { fault(n, rn) })
	}
}
