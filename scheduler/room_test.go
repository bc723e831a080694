package scheduler_test

import (
	"maps"
	"testing"

	"holon/crdt/state"
	"holon/scheduler"
)

func TestRoomCountsWhatStillFits(t *testing.T) {
	web, ported := demanding(1, 300), demanding(2, 0, 80)
	roomy := state.Resources{CPU: 1000, Pods: 10}
	v := scheduler.View{Nodes: []*scheduler.Node{
		{Name: "closed", Allocatable: roomy, Unschedulable: true},
		{Name: "closed-home", Allocatable: roomy, Unschedulable: true},
		{Name: "empty", Allocatable: roomy},
		{Name: "few-pods", Allocatable: state.Resources{CPU: 1000, Pods: 2}},
		{Name: "full", Allocatable: state.Resources{CPU: 1000, Pods: 1}},
	}}
	v.Occupy(web, "closed-home")
	v.Occupy(ported, "few-pods")
	v.Occupy(web, "full")
	for w, want := range map[*state.Workload]map[string]int{
		web:    {"closed-home": 2, "empty": 3, "few-pods": 1},
		ported: {"empty": 1},
	} {
		if got := v.Room(w); !maps.Equal(got, want) {
			t.Errorf("room for %s is %v, want %v", w.UID, got, want)
		}
	}
}
