package run

import (
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/parttest"
	"holon/runtime"
)

// These tests are about what the runner needs and does not have yet: a template, a ConfigMap, or the runtime's list of pods.

const newImage = "spec: {template: {spec: {containers: [{name: main, image: newer}]}}}"

// leftRunning is the pod of a slot that a former daemon has started here.
func leftRunning(n *parttest.Node, w *state.Workload, index state.SlotIndex) []runtime.Status {
	run := n.Ready(w, index, "n0")
	n.Runs("n0", run)
	return []runtime.Status{{ID: runtime.RunID(run.Run), Slot: run.Slot.String(), Containers: []runtime.ContainerStatus{{Name: "main", State: runtime.Running}}}}
}

// A workload's new template may arrive before the record that keeps the old one.
func TestARunGoesOnWhileItsTemplateIsLate(t *testing.T) {
	n, rn := newRunner(t, 1)
	w := n.Workload(state.Deployments, "web", 1)
	old := orders(t, n, rn, 0, Ensure)[0]
	rn.Observe([]runtime.Status{running(old)})
	rn.Ordered(old, nil)
	n.Runs("n0", n.Ready(w, 0, "n0"))
	n.Apply(w.Key, newImage)
	n.Delete(n.Catalog.Revisions(w.UID)[w.Revision].Key)
	if next := orders(t, n, rn, 0, Ensure)[0]; next.Run == old.Run {
		t.Error("it orders the old pod again, not the new one")
	}
}

func TestTheOldPodOfAnUpdateIsNoOrphanWhileItsTemplateIsLate(t *testing.T) {
	n, rn := bootRunner(t, 1)
	w := n.Workload(state.Deployments, "web", 1)
	n.Home(w, 0, "n0")
	pods := leftRunning(n, w, 0)
	n.Apply(w.Key, newImage) // before the old template is stored
	n.Settle(0)
	if run := n.Catalog.Slot(w, 0).Run; run.Prev != w.Revision {
		t.Fatalf("the update has not begun: %+v", run)
	}
	rn.Observe(pods)
	orders(t, n, rn, orphanGrace, Ensure)
}

func TestNothingIsAdmittedBeforeTheRuntimeHasListedItsPods(t *testing.T) {
	n, rn := bootRunner(t, 1)
	n.Env.Host.Allocatable.CPU = 150 // room for one
	w := n.Workload(state.Deployments, "web", 2)
	orders(t, n, rn, time.Second)
	pods := leftRunning(n, w, 1)
	rn.Observe(pods)
	n.Settle(0)
	for _, o := range rn.Take().Orders {
		if o.Run != pods[0].ID {
			t.Errorf("it orders %v of %s beside the pod that fills the node", o.Kind, o.Run)
		}
	}
	if runs := rn.Report(); len(runs) != 2 {
		t.Errorf("it reports %+v, want both slots", runs)
	}
}

// A slot of a StatefulSet that has not begun waits for word of each node that comes into reach.
func TestARunThatWasNeverOrderedIsNotStopped(t *testing.T) {
	const needsConfig = "spec: {template: {spec: {containers: [{name: main, image: app, envFrom: [{configMapRef: {name: late}}]}]}}}"
	n, rn := newRunner(t, 3)
	n.Home(n.Workload(state.StatefulSets, "db", 1, needsConfig), 0, "n0")
	orders(t, n, rn, 0)
	if n.Facts("CreateContainerConfigError") == 0 {
		t.Fatal("the pod does not wait for its ConfigMap")
	}
	n.Loses("n1")
	n.Regains("n1")
	orders(t, n, rn, 0)
	n.Runs("n1")
	n.Apply(parttest.Key(state.ConfigMaps, "late"), "data: {k: v}")
	orders(t, n, rn, time.Minute, Ensure)
}
