package plan

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/scheduler"
)

// Audit compares what the planner keeps with what it would compute from nothing. It must not be Pending.
func (pl *Planner) Audit(say step.Say) {
	if pl.next != 0 && pl.next <= pl.env.Now {
		say("a plan was due at %v", pl.next)
	}
	strays := pl.everything()
	maps.DeleteFunc(strays, func(uid crdt.UID, _ bool) bool { return !pl.catalog.Stray(uid) })
	if !maps.Equal(strays, pl.strays) {
		say("workloads that only left something behind are %v, kept is %v", strays, pl.strays)
	}
	pl.auditBooking(say)
	if pl.settled {
		pl.auditPlans(say)
	}
}

// auditBooking compares the kept view with a fresh one in which the same nodes are
// chosen.
func (pl *Planner) auditBooking(say step.Say) {
	kept, fresh := &pl.booking, pl.freshBooking()
	if kept.view.Majority != fresh.view.Majority && !kept.unsure && kept.awake == fresh.awake {
		say("the majority is kept as %v", kept.view.Majority)
	}
	if !slices.Equal(kept.live, fresh.live) {
		say("live are %v, kept is %v", fresh.live, kept.live)
	}
	for uid, b := range kept.of {
		if w := pl.catalog.Workload(uid); w != b.workload || !slices.Equal(b.runs, fresh.of[uid].runs) {
			say("of workload %s %v run, kept is %v; the same object: %v", uid, fresh.of[uid].runs, b.runs, w == b.workload)
			return
		}
		for _, node := range b.chosen {
			fresh.view.Occupy(b.workload, node)
		}
	}
	if len(kept.view.Nodes) != len(fresh.view.Nodes) {
		say("the kept view has %d nodes of %d", len(kept.view.Nodes), len(fresh.view.Nodes))
		return
	}
	for i := range kept.view.Nodes {
		if a, b := plainNode(kept.view.Nodes[i]), plainNode(fresh.view.Nodes[i]); !reflect.DeepEqual(a, b) {
			say("node %+v is kept as %+v", b, a)
		}
	}
}

// plainNode is a node with its ports in order.
func plainNode(n *scheduler.Node) scheduler.Node {
	plain := *n
	plain.Ports = slices.SortedFunc(slices.Values(n.Ports), func(a, b state.HostPort) int {
		return cmp.Or(cmp.Compare(a.Port, b.Port), cmp.Compare(a.IP, b.IP), cmp.Compare(a.Protocol, b.Protocol))
	})
	return plain
}

// auditPlans looks for a workload that needs something and that no plan is about.
func (pl *Planner) auditPlans(say step.Say) {
	view := pl.CopyView()
	for _, uid := range step.SortedUIDs(pl.everything()) {
		if pl.Batching(uid) {
			continue
		}
		if u, ok := pl.unwritten[uid]; ok {
			if u.turn <= pl.env.Now || pl.nextTurn > u.turn {
				say("the turn of %s was at %v", uid, u.turn)
			}
			continue
		}
		r := pl.compute(view, uid)
		if len(r.actions) > 0 {
			say("no plan is about %s, which needs: %s", uid, r.actions[0])
			return
		}
		if r.placed.Waits && (!pl.waiting[uid] || pl.affine[uid] != r.placed.Heeds) {
			say("%s waits for room, and it is not noted", uid)
		}
	}
}
