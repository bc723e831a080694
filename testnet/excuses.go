package testnet

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/runtime"
	"holon/testnet/check"
)

// Excuses count how often a rule was waived. Each excuse covers one workload, or one stop of one pod.
type Excuses struct {
	// Why a workload need not be whole after the calm.
	Crashing, NoRoom int
	// Why a node may stop a run that is at home and wanted.
	NodeLeaves, LeaseLapsed, Drained, Halted, Replaced, Pressure, DeviceLost, NewAddress, DataElsewhere, Moving, BackedUp, Unmounted, EndForgotten int
}

// stopExcuse finds the count of the reason for which a node stops a run; nil if it has none.
func (au *auditor) stopExcuse(n *Node, s *state.Slot, spec *runtime.Spec) *int {
	w, count := au.w, &au.w.Counts.Excused
	switch {
	case n.leaving:
		return &count.NodeLeaves
	case w.guards.lapsed(n, spec):
		return &count.LeaseLapsed
	case n.drains || n.drained():
		return &count.Drained
	case w.policies.halts(n, s):
		return &count.Halted
	case w.returns.shadowed(n):
		return &count.Replaced
	case w.pressure.evicts(n, spec):
		return &count.Pressure
	case n.lostDevice(spec):
		return &count.DeviceLost
	case n.place.anew[spec.ID] == w.now:
		return &count.NewAddress
	case w.volumes.lacks(n, spec, spec.ID):
		return &count.DataElsewhere
	case w.cargo.moves(n, spec) || w.engines.handsOver(n, spec):
		return &count.Moving
	case w.archive.stops(n, spec):
		return &count.BackedUp
	case w.engines.unmounts(n, spec):
		return &count.Unmounted
	case w.jobs.forgotEnd(n, s, spec.ID):
		return &count.EndForgotten
	}
	return nil
}

// excuse marks the workloads that need not be whole in each replica, with their slots and pods.
func (vd *verdict) excuse(replicas []check.Replica) {
	excused, records := map[state.Key]bool{}, replicas[0].Records
	for _, wl := range workloadsOf(replicas[0]) {
		switch {
		case wl.Job == nil && crashes(wl, replicas): // a Job gives up
			vd.w.Counts.Excused.Crashing++
		case vd.lacksRoom(wl, replicas):
			vd.w.Counts.Excused.NoRoom++
		default:
			continue
		}
		excused[wl.Key] = true
	}
	for key, rec := range records {
		if key.Resource() == state.Slots {
			slot, _, _ := state.DecodeSlot(key, rec) // unreadable: it has no owner, and so no excuse
			excused[key] = excused[slot.Owner]
		}
	}
	for _, n := range vd.w.nodes {
		for key, pod := range n.podRefs {
			if pod != nil && excused[pod.Workload] {
				excused[key] = true
			}
		}
	}
	for i := range replicas {
		replicas[i].Excused = excused
	}
}

func workloadsOf(r check.Replica) (all []*state.Workload) {
	for _, key := range slices.Sorted(maps.Keys(r.Records)) {
		if !state.IsWorkload(key.Resource()) {
			continue
		}
		if wl, err := state.DecodeWorkload(key, r.Records[key]); err == nil && wl != nil {
			all = append(all, wl)
		}
	}
	return all
}

// crashes reports whether a workload is meant to run an image that crashes. A new template does not replace the pods of a ReplicaSet or a
// ReplicationController, nor a set's pods below its partition or with OnDelete.
func crashes(wl *state.Workload, replicas []check.Replica) bool {
	if slices.ContainsFunc(wl.Template.Spec.Containers, func(c corev1.Container) bool { return c.Image == check.Crashing }) {
		return true
	}
	if kind := wl.Key.Resource(); kind != state.ReplicaSets && kind != state.ReplicationControllers && kind != state.StatefulSets {
		return false
	}
	return slices.ContainsFunc(replicas, func(r check.Replica) bool {
		return slices.ContainsFunc(r.Pods, func(p runtime.Status) bool {
			id, _ := state.ParseSlotID(p.Slot)
			return id.Workload == wl.UID && hasCrashing(&p)
		})
	})
}

func hasCrashing(p *runtime.Status) bool {
	return slices.ContainsFunc(p.Containers, func(c runtime.ContainerStatus) bool { return c.Image == check.Crashing })
}

// lacksRoom reports whether no node has room for another pod of a workload. One full node is enough for a pod that cannot choose.
func (vd *verdict) lacksRoom(wl *state.Workload, replicas []check.Replica) bool {
	full, closed := 0, 0
	for _, r := range replicas {
		used := state.Requests(&wl.Template.Spec)
		n := vd.w.named(r.Node)
		for _, p := range r.Pods {
			if alive(&p) || hasCrashing(&p) { // which keeps its room between its tries
				used = used.Add(n.request(p.ID))
			}
		}
		switch {
		case used.CPU > room.CPU || used.Pods > room.Pods:
			full++
		case n.strain.squeezed > 0 || !check.Hosts(wl, r.Records[state.MakeKey(state.Nodes, "", r.Node)]):
			closed++
		}
	}
	tied := wl.Daemon() || wl.Keeps() || wl.Key.Resource() == state.Pods
	return full > 0 && (tied || full+closed == len(replicas))
}
