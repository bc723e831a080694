package plan

import (
	corev1 "k8s.io/api/core/v1"

	"holon/node/core/internal/step"
	"holon/scheduler"
)

// troubles remembers since when nodes have been in a state that time makes worse, as
// this node saw it since it booted.
type troubles struct {
	unfit  map[string]step.Instant                  // alive, and unable to run containers
	expels map[string]map[corev1.Taint]step.Instant // with a NoExecute taint
}

// noteTroubles compares with how the nodes are now. It precedes each new view.
func (pl *Planner) noteTroubles() {
	old := pl.troubles
	now := troubles{unfit: map[string]step.Instant{}, expels: map[string]map[corev1.Taint]step.Instant{}}
	for _, name := range pl.roster.Nodes() {
		if pl.catalog.Health(name) == scheduler.Unfit {
			now.unfit[name] = firstSeen(old.unfit[name], pl.env.Now)
		}
		for _, t := range pl.catalog.Node(name).Taints {
			if t.Effect == corev1.TaintEffectNoExecute {
				t.TimeAdded = nil
				step.SetIn(now.expels, name, t, firstSeen(old.expels[name][t], pl.env.Now))
			}
		}
	}
	pl.troubles = now
}

func firstSeen(before, now step.Instant) step.Instant {
	if before == 0 {
		return max(now, 1)
	}
	return before
}

// troubled says since when a node of a view is as it is, and whom it expels.
func (pl *Planner) troubled(n *scheduler.Node) {
	t := &pl.troubles
	switch m, member := pl.roster.Member(n.Name); {
	case n.Health == scheduler.Lost && member:
		n.Since = m.Since
	case n.Health == scheduler.Unfit:
		n.Since = t.unfit[n.Name]
	}
	for _, taint := range n.Taints { // in their order
		taint.TimeAdded = nil
		if since := t.expels[n.Name][taint]; since != 0 {
			n.Expels = append(n.Expels, scheduler.Expulsion{Taint: taint, Since: since})
		}
	}
}
