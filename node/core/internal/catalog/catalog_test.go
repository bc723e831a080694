package catalog_test

import (
	"testing"

	"holon/crdt/state"
	"holon/node/core/internal/parttest"
	"holon/p2p/swim"
	"holon/scheduler"
)

func TestSlotsAreHereAsHomeOrAsStandIn(t *testing.T) {
	n := parttest.New(t, 2)
	w := n.Workload(state.Deployments, "web", 1)
	for i, test := range []struct {
		change func()
		here   bool
	}{
		{func() { n.Home(w, 0, "n0") }, true},
		{func() { n.Home(w, 0, "n1") }, false},
		{func() { n.StandIn(w, 0, "n0") }, true},
		{func() { n.Home(w, 0, "n1") }, false}, // a stand-in is for one term
	} {
		if test.change(); n.Catalog.Here(w.UID)[0] != test.here {
			t.Errorf("after change %d the slot is here: %v", i, !test.here)
		}
	}
}

func TestADeletedWorkloadIsGoneWhileItOwnsSomething(t *testing.T) {
	n := parttest.New(t, 1)
	w := n.Workload(state.Deployments, "web", 1)
	s := n.Home(w, 0, "n0")
	if n.Catalog.Gone(w.UID) {
		t.Error("a live workload is gone")
	}
	if n.Delete(w.Key); n.Catalog.Workload(w.UID) != nil || !n.Catalog.Gone(w.UID) || n.Catalog.Stray(w.UID) {
		t.Error("a deleted workload with a slot is not known to be gone")
	}
	if n.Delete(state.SlotKey(w.Namespace, s.ID)); n.Catalog.Gone(w.UID) || !n.Catalog.Retired(w.UID) {
		t.Error("a workload without remains is still to be collected, or is forgotten")
	}
}

func TestARecordThatDoesNotDecodeLeavesTheLastValidState(t *testing.T) {
	n := parttest.New(t, 1)
	key := state.MakeKey(state.PriorityClasses, "", "high")
	uid := n.Apply(key, "{value: 7, globalDefault: true}")
	err := n.Env.Set(key, uid, map[string][]byte{"/value": state.EncodeRegister("much")})
	if got := n.Catalog.Priority(&n.Workload(state.Pods, "p", 1).Template.Spec); err == nil || got != 7 {
		t.Errorf("the priority is %d and the error %v, want 7 and an error", got, err)
	}
}

func TestHealth(t *testing.T) {
	notReady := func(reason string) func(*parttest.Node) {
		return func(n *parttest.Node) {
			n.Say("n1", state.NodeStatus{Conditions: []state.Condition{{Type: "Ready", Reason: reason}}})
		}
	}
	drain := func(n *parttest.Node) {
		n.Apply(state.MakeKey(state.Nodes, "", "n1"), "{spec: {unschedulable: true}, metadata: {annotations: {"+state.DrainAnnotation+": 'true'}}}")
	}
	for name, test := range map[string]struct {
		change func(*parttest.Node)
		want   scheduler.Health
	}{
		"silent so far":       {func(*parttest.Node) {}, scheduler.Serving},
		"starting":            {notReady("Starting"), scheduler.Serving},
		"without a runtime":   {notReady(state.RuntimeUnavailable), scheduler.Unfit},
		"going down":          {func(n *parttest.Node) { n.Say("n1", state.NodeStatus{Draining: true}) }, scheduler.Draining},
		"suspect":             {func(n *parttest.Node) { n.Suspects("n1") }, scheduler.Serving},
		"unreachable":         {func(n *parttest.Node) { n.Loses("n1") }, scheduler.Lost},
		"stopped":             {func(n *parttest.Node) { n.Becomes("n1", swim.Left) }, scheduler.Draining},
		"drained":             {drain, scheduler.Drained},
		"drained, and absent": {func(n *parttest.Node) { drain(n); n.Loses("n1") }, scheduler.Drained},
	} {
		n := parttest.New(t, 3)
		if test.change(n); n.Catalog.Health("n1") != test.want {
			t.Errorf("a node that is %s has the health %v, want %v", name, n.Catalog.Health("n1"), test.want)
		}
	}
}

func TestAudit(t *testing.T) {
	n := parttest.New(t, 1)
	w := n.Workload(state.Deployments, "web", 1)
	s := n.Home(w, 0, "n0")
	parttest.Plant(t, n.Catalog.Audit, "slots here", func() { n.Catalog.Here(w.UID)[7] = true })
	n.Home(w, 7, "n0")
	parttest.Plant(t, n.Catalog.Audit, "rivals", func() {
		s.Rivals = append(s.Rivals, w.UID)
		n.Catalog.Slots(w.UID)[0] = s
	})
}
