package run

import (
	"fmt"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core/internal/step"
	"holon/runtime"
	"holon/scheduler"
)

// lacksRoom tells the refusals that other pods are the cause of.
func lacksRoom(reason string) bool {
	return strings.HasPrefix(reason, "OutOf") || reason == state.DeviceTaken || reason == string(runtime.PortTaken)
}

// makeRoom ends runs of lower priority for one that does not fit. It reports whether that one will fit once what is ending
// has ended, and so is not to be refused. A second pod of a rollout takes nobody's room.
func (ad *admission) makeRoom(r *record, ahead []*record) bool {
	if r.slot.Run.Prev != "" || !ad.catalog.Preempts(&r.template.Spec) || !ad.catalog.Follows(defaults.Preemption) {
		return false
	}
	tenant := func(o *record) scheduler.Tenant {
		return scheduler.Tenant{Template: o.template, Priority: ad.catalog.Priority(&o.template.Spec)}
	}
	var runs []*record
	for _, id := range step.SortedKeys(ad.table.runs) {
		if o := ad.table.runs[id]; o.admitted && !o.kept && o.template != nil || slices.Contains(ahead, o) {
			runs = append(runs, o)
		}
	}
	tenants, pod := make([]scheduler.Tenant, len(runs)), tenant(r)
	for i, o := range runs {
		if tenants[i] = tenant(o); o.preempted {
			tenants[i].Priority = -1 << 31 // so that nobody else goes in its place
		}
	}
	h := &ad.env.Host
	victims := scheduler.Victims(&scheduler.Node{Allocatable: h.Allocatable, Devices: h.Offered(), HostPortsOnly: h.Runtime.HostPortsOnly}, tenants, pod)
	for _, i := range victims {
		if o := runs[i]; o.goesOn() && !o.preempted {
			why := fmt.Sprintf("preempted on %s by the pod %s/%s, which has a higher priority", ad.env.Node, r.workload.Namespace, r.name())
			if err := ad.cluster.Disrupt(o.workload, &o.slot, o.id, state.Preempted, why); err != nil {
				ad.env.Warn(o.about(), "ResultNotWritten", "%v", err)
				return false
			}
			o.preempted = true
			ad.env.Warn(o.about(), "Preempted", "%s", why)
		}
	}
	return len(victims) > 0
}
