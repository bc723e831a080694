package scheduler_test

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"holon/crdt"
	"holon/crdt/state"
	"holon/scheduler"
)

// threeNodes is a view of three empty nodes with one core each.
func threeNodes() *scheduler.View {
	v := &scheduler.View{Majority: true}
	for _, name := range []string{"n1", "n2", "n3"} { // sorted by name
		v.Nodes = append(v.Nodes, &scheduler.Node{Name: name, Allocatable: state.Resources{CPU: 1000, Memory: 1 << 30, Pods: 110}})
	}
	return v
}

// webServer is a workload whose pods request 600m, and its slots, which have no homes yet.
func webServer(replicas int) (*state.Workload, []state.Slot) {
	container := corev1.Container{Name: "web"}
	container.Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("600m")}
	w := &state.Workload{
		UID: crdt.UID{1}, Namespace: "default", Name: "web", Replicas: replicas, Policy: state.Policy{StandIn: true},
		Template: &corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{container}}},
	}
	slots := make([]state.Slot, replicas)
	for i := range slots {
		slots[i].ID = state.SlotID{Workload: w.UID, Index: state.SlotIndex(i)}
	}
	return w, slots
}

// Place gives each slot a home, or says why it cannot. The caller writes the decisions to the slots.
func ExamplePlace() {
	w, slots := webServer(4)
	plan := scheduler.Place(threeNodes(), w, slots)
	for _, d := range plan.Decisions {
		fmt.Printf("slot %d: %s\n", d.Slot.Index, d.Home.Node)
	}
	for _, r := range plan.Reasons {
		if r.Pending {
			fmt.Printf("slot %d: %s\n", r.Slot.Index, r.Text)
		}
	}
	// Output:
	// slot 0: n3
	// slot 1: n1
	// slot 2: n2
	// slot 3: 0/3 nodes are available: 3 Insufficient cpu.
}

// A slot whose home is out of reach gets a stand-in. Only a majority may give it another home, and only after LostAfter.
func ExamplePlace_failover() {
	for _, majority := range []bool{false, true} {
		w, slots := webServer(1)
		slots[0].Home = state.Home{Node: "n1", Term: 1}

		v := threeNodes()
		v.Majority, v.LostAfter = majority, 5*time.Minute
		v.Node("n1").Health, v.Now = scheduler.Lost, time.Hour // lost since time 0

		for _, d := range scheduler.Place(v, w, slots).Decisions {
			if d.Home != nil {
				fmt.Printf("majority %v: new home %s, in term %d\n", majority, d.Home.Node, d.Home.Term)
			} else {
				fmt.Printf("majority %v: stand-in %s\n", majority, d.StandIn.Node)
			}
		}
	}
	// Output:
	// majority false: stand-in n3
	// majority true: new home n3, in term 2
}

// Every node computes the same order, so they agree on who schedules a workload without an election.
func ExampleOrder() {
	workload := crdt.UID{2}
	order := scheduler.Order(workload, []string{"n1", "n2", "n3"})
	fmt.Println("scheduler:", order[0], "standbys:", order[1:])

	survivors := slices.Sorted(slices.Values(order[1:]))
	fmt.Println("without it:", scheduler.Order(workload, survivors))
	// Output:
	// scheduler: n3 standbys: [n1 n2]
	// without it: [n1 n2]
}
