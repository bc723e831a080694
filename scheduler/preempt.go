package scheduler

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
)

// The scheduler removes nobody. It sends a slot that fits nowhere to the node where it displaces least, and that node ends
// the victims when it admits the pod. Both ask Victims.

// Tenant is a pod that has room on a node.
type Tenant struct {
	Template *corev1.PodTemplateSpec
	Priority int32
}

// Victims says which of a node's tenants have to go so that one more pod fits, by their positions. As in Kubernetes all of
// lower priority are taken away, and then as many as possible put back, the most important first. It is nil if the pod fits
// as it is, or cannot be made to. Of the node only what it has counts, not what is booked.
func Victims(n *Node, tenants []Tenant, pod Tenant) (victims []int) {
	room := Node{Allocatable: n.Allocatable, Devices: n.Devices, HostPortsOnly: n.HostPortsOnly}
	want := demandOf(&state.Workload{Template: pod.Template})
	with := func(t Tenant) Node {
		d, next := demandOf(&state.Workload{Template: t.Template}), room
		next.Used, next.Ports, next.DevicesUsed = room.Used.Add(d.requests), slices.Concat(room.Ports, d.portsOn(n)), slices.Concat(room.DevicesUsed, d.devices)
		return next
	}
	var lower []int
	for i, t := range tenants {
		if t.Priority < pod.Priority {
			lower = append(lower, i)
		} else {
			room = with(t)
		}
	}
	if want.shortage(&room) != "" {
		return nil
	}
	slices.SortStableFunc(lower, func(a, b int) int { return cmp.Compare(tenants[b].Priority, tenants[a].Priority) })
	for _, i := range lower {
		if next := with(tenants[i]); want.shortage(&next) == "" {
			room = next
		} else {
			victims = append(victims, i)
		}
	}
	return victims
}

// displacing is the node whose most important victim matters least, and then that with the fewest; or -1.
func (p *planner) displacing(s *state.Slot) int {
	if p.v.Preempts == nil || !p.v.Preempts(p.w) {
		return -1
	}
	nodes, pin, pod := p.candidates(), p.pin(s), p.v.Tenant(p.w.UID)
	best, highest, fewest := -1, int32(0), 0
	for i := range nodes {
		n := nodes[i].node
		if _, refused := p.v.refused(s.ID, n.Name); refused || nodes[i].unsuitable != "" || pin.excludes(n) || p.inTheWay(i) != "" {
			continue
		}
		var tenants []Tenant
		for _, uid := range slices.SortedFunc(maps.Keys(n.Slots), crdt.UID.Compare) {
			if t := p.v.Tenant(uid); t.Template != nil {
				tenants = append(tenants, slices.Repeat([]Tenant{t}, n.Slots[uid])...)
			}
		}
		victims := Victims(n, tenants, pod)
		if len(victims) > 0 && (best < 0 || cmp.Or(cmp.Compare(tenants[victims[0]].Priority, highest), cmp.Compare(len(victims), fewest)) < 0) {
			best, highest, fewest = i, tenants[victims[0]].Priority, len(victims)
		}
	}
	return best
}
