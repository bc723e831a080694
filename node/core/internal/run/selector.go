package run

import (
	"holon/crdt/state"
	"holon/node/core/internal/workload"
	"holon/scheduler"
)

// A slot keeps its home when its template changes, although the new pod may ask for other nodes. So a node checks each new run against
// its own name and labels, as a kubelet does, and the scheduler moves a slot that is refused. Pods that exist already are not checked.

// wrongNode is the kubelet's reason for that refusal.
const wrongNode = "NodeAffinity"

// misplaced reports whether a run that is about to start asks for other nodes. If its volumes tie it to this one, it also returns
// their pin: a refusal would then only take the application down.
func (ad *admission) misplaced(r *record) (is bool, tiedBy scheduler.Pin) {
	spec, traits := &r.template.Spec, workload.TraitsOf(r.workload)
	if spec.NodeName == "" && len(spec.NodeSelector) == 0 && spec.Affinity == nil || traits.PerNode || traits.Finite || traits.IsPod {
		return false, tiedBy // the templates of Jobs and Pods do not change, and DaemonSets go by labels all the time
	}
	labels, known := ad.catalog.OwnLabels()
	if self := (scheduler.Node{Name: ad.env.Node, Labels: labels}); !known || self.Matches(spec) {
		return false, tiedBy
	}
	if pin := ad.plan.Pin(r.workload, r.slot.ID); !pin.Remote {
		tiedBy = pin
	}
	return true, tiedBy
}

func (ad *admission) warnStays(r *record, claim state.Key) {
	if _, namespace, name := claim.Split(); name != "" {
		ad.env.Warn(r.about(), "StaysWithVolume", "%s does not match the pod's node affinity/selector, but has its data; the pod runs "+
			"here until that has moved: holon volume move %s/%s", ad.env.Node, namespace, name)
	}
}
