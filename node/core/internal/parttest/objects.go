package parttest

import (
	"cmp"
	"fmt"

	"sigs.k8s.io/yaml"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
)

// Key names an object in the namespace default.
func Key(resource, name string) state.Key { return state.MakeKey(resource, "default", name) }

// Apply stores an object given in YAML, or sets those fields of the one that is there. It returns the UID.
func (n *Node) Apply(key state.Key, text string) crdt.UID {
	n.t.Helper()
	var value map[string]any
	n.must(yaml.Unmarshal([]byte(text), &value))
	return n.Put(key, value)
}

// Delete deletes an object whatever holds it.
func (n *Node) Delete(key state.Key) {
	n.t.Helper()
	n.must(n.Env.Edits.Bury(key))
}

// Do applies the actions of a plan.
func (n *Node) Do(actions []step.Action) {
	n.t.Helper()
	for _, a := range actions {
		n.must(a.Apply(n.Env))
	}
}

// Workload stores a workload whose pods have the label app=name and one container that requests 100m of CPU.
// Each patch is then applied to it.
func (n *Node) Workload(resource, name string, replicas int, patches ...string) *state.Workload {
	n.t.Helper()
	labels := "{app: " + name + "}"
	pod := func(restart string) string {
		return "{metadata: {labels: " + labels + "}, spec: {restartPolicy: " + restart +
			", containers: [{name: main, image: app, resources: {requests: {cpu: 100m}}}]}}"
	}
	text := fmt.Sprintf("spec: {replicas: %d, selector: {matchLabels: %s}, template: %s}", replicas, labels, pod("Always"))
	switch resource {
	case state.Pods:
		text = pod("Always")
	case state.Jobs:
		text = fmt.Sprintf("spec: {completions: %d, parallelism: %[1]d, template: %s}", replicas, pod("Never"))
	case state.DaemonSets:
		text = fmt.Sprintf("spec: {selector: {matchLabels: %s}, template: %s}", labels, pod("Always"))
	}
	key := Key(resource, name)
	for _, patch := range append([]string{text}, patches...) {
		n.Apply(key, patch)
	}
	return n.Catalog.Workload(n.Catalog.UID(key))
}

// Home gives a slot a home of the next term, as a scheduler would. A new slot runs the present revision.
func (n *Node) Home(w *state.Workload, index state.SlotIndex, node string) state.Slot {
	n.t.Helper()
	s := n.Catalog.Slot(w, index)
	key, home := state.SlotKey(w.Namespace, s.ID), state.Home{Node: node, Term: s.Home.Term + 1}
	if s.UID == (crdt.UID{}) {
		n.must(n.Env.Edits.Write(key, func(rec *crdt.Record, at crdt.Write) (*crdt.Record, error) {
			s.UID = state.SlotUID(s.ID, at.Dot)
			return rec.Set(s.UID, at, map[string][]byte{
				state.SlotOwner: state.EncodeRegister(w.Key), state.SlotOwnerBirth: state.EncodeRegister(w.Birth),
				state.SlotRun: state.EncodeRegister(state.Run{Revision: w.Revision}),
			})
		}))
	}
	n.must(n.Env.SetRanked(key, s.UID, state.SlotHome, home.Term, state.EncodeRegister(home)))
	return n.Catalog.Slot(w, index)
}

// StandIn names a stand-in for the present home of a slot.
func (n *Node) StandIn(w *state.Workload, index state.SlotIndex, node string) {
	n.t.Helper()
	s := n.Catalog.Slot(w, index)
	standIn := state.EncodeRegister(state.StandIn{Node: node, Basis: s.Home.Term})
	n.must(n.Env.Set(state.SlotKey(w.Namespace, s.ID), s.UID, map[string][]byte{state.SlotStandIn: standIn}))
}

// Ready is what a node would say of the present run of a slot once that serves.
func (n *Node) Ready(w *state.Workload, index state.SlotIndex, node string) state.RunStatus {
	s := n.Catalog.Slot(w, index)
	revision := cmp.Or(s.Run.Revision, w.Revision)
	id := state.MakeRunID(s.ID, revision, node, s.Run.Nonce)
	return state.RunStatus{
		Slot: s.ID, Run: id, Revision: revision, Phase: state.Running, Ready: true, IP: fmt.Sprint("10.0.0.", 1+index%250),
		Namespace: w.Namespace, Name: workload.PodName(w, &s, revision, id),
	}
}

func (n *Node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}
