package testnet

import (
	"maps"
	"slices"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
	"holon/runtime"
)

// standbysFeature: Deployments ask for warm standbys, and stop asking.
var standbysFeature = feature{
	name:  "standbys",
	rises: []string{"Standbys"},
	join: func(w *World) role {
		w.standbys.played = true
		return role{judge: w.standbys.judge}
	},
}

// standbys asks for them, and judges them.
type standbys struct{ part }

// askFor annotates most of the Deployments that clients write, so that the wish also comes and goes.
func (sb *standbys) askFor(notes map[string]any) {
	if sb.played && sb.rng.IntN(5) > 0 {
		notes[valid.WarmStandbyAnnotation] = "true"
	}
}

// audit checks that the order for a standby is never one for a pod that has begun.
func (sb *standbys) audit(n *Node, o *core.Order) {
	w := sb.w
	w.Counts.Standbys++
	for _, use := range o.Sealed {
		if !use.ForPull {
			w.violate("anytime: %s wants a secret or token for the standby %s", n.name, o.Run)
		}
	}
	for _, p := range n.host.Statuses(w.now) {
		if p.ID == o.Run && slices.ContainsFunc(p.Containers, func(c runtime.ContainerStatus) bool { return !c.StartedAt.IsZero() }) {
			w.violate("anytime: %s orders %v for the standby %s, which has begun", n.name, o.Kind, o.Run)
		}
	}
}

// judge checks that each node of a calm cluster has the standbys that the slots name it for, and no others.
func (sb *standbys) judge() {
	w := sb.w
	for _, n := range w.nodes {
		if !n.up {
			continue
		}
		want := map[runtime.RunID]bool{}
		for key, record := range n.seen {
			if key.Resource() != state.Slots {
				continue
			}
			s, ok, _ := state.DecodeSlot(key, record)
			if !ok || !s.HasStandIn() || s.StandIn.Node != n.name {
				continue
			}
			if wl, _ := state.DecodeWorkload(s.Owner, n.seen[s.Owner]); wl != nil && wl.UID == s.ID.Workload && wl.WarmStandby && wl.Counts(s.ID.Index) {
				want[runtime.RunID(s.RunID(s.Run.Revision, n.name))] = true
			}
		}
		for _, p := range n.host.Statuses(w.now) {
			delete(want, p.ID)
		}
		for _, id := range n.host.Standbys() {
			if !want[id] {
				w.violate("finally: %s keeps the standby %s, which no slot names", n.name, id)
			}
			delete(want, id)
		}
		if len(want) > 0 && !n.knowsDrained() {
			w.violate("finally: %s lacks the standbys %v", n.name, slices.Sorted(maps.Keys(want)))
		}
	}
}
