package run

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/parttest"
)

// Runs are let in by priority, and the older first where that is equal.
func TestTheUrgentAreAdmittedFirst(t *testing.T) {
	n := parttest.New(t, 1)
	n.Put(state.MakeKey(state.PriorityClasses, "", "high"), map[string]any{"value": int64(100)})
	rn := New(n.Cluster, nil, nil, nil, nil, Config{})
	for i, class := range []string{"", "high", "unknown", "high", ""} {
		born := crdt.Stamp{Time: uint64(10 - i)}
		r := &record{id: state.RunID(fmt.Sprint(i)), wanted: true, template: &corev1.PodTemplateSpec{Spec: corev1.PodSpec{PriorityClassName: class}}}
		rn.admission.turnOut(r)
		rn.table.put(r, state.Slot{ID: state.SlotID{Workload: crdt.UID{byte(i)}}, Born: born})
	}
	order := ""
	for _, r := range rn.admission.waiting() {
		order += string(r.id)
	}
	if order != "31420" {
		t.Errorf("let in in the order %s, want 31420", order)
	}
}
