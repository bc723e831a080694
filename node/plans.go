package node

import (
	"context"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/object"
)

// Evict has the slot behind a pod run elsewhere.
func (n *Node) Evict(ctx context.Context, namespace, name string, dryRun bool) error {
	pod, err := object.FindPod(n.cfg.Cache, namespace, name)
	if err != nil {
		return err
	}
	ref := object.PodRef(pod)
	_, err = n.ask(ctx, core.Evict{Slot: ref.Slot, Node: ref.Node, DryRun: dryRun})
	return object.EvictionError(err)
}

// Rebalance moves homes to emptier nodes, or says which it would.
func (n *Node) Rebalance(ctx context.Context, most int, dryRun bool) (holonv1.Rebalanced, error) {
	ack, err := n.ask(ctx, core.Rebalance{Max: most, DryRun: dryRun})
	answer := holonv1.Rebalanced{Node: n.cfg.Identity.Name, DryRun: dryRun, Moves: []holonv1.Move{}}
	for _, m := range ack.Moves {
		resource, namespace, name := m.Key.Split()
		kind := state.Builtin().Look(resource).Kind
		answer.Moves = append(answer.Moves, holonv1.Move{Kind: kind, Namespace: namespace, Name: name, Slot: m.Slot, From: m.From, To: m.To, Why: m.Why})
	}
	return answer, object.EvictionError(err)
}

// WhatIf says what would become of slots without nodes.
func (n *Node) WhatIf(ctx context.Context, lose []string) (holonv1.WhatIf, error) {
	ack, err := n.ask(ctx, core.WhatIf{Lose: lose})
	if err != nil {
		return holonv1.WhatIf{}, object.EvictionError(err)
	}
	answer := holonv1.WhatIf{Node: n.cfg.Identity.Name, Lose: lose, Majority: ack.Fates.Majority, Fits: true, Slots: []holonv1.Fate{}}
	answer.NoQuorum = !ack.Fates.Quorum
	for _, f := range ack.Fates.Slots {
		resource, namespace, name := f.Key.Split()
		kind := state.Builtin().Look(resource).Kind
		answer.Fits = answer.Fits && f.To != ""
		answer.Slots = append(answer.Slots, holonv1.Fate{
			Kind: kind, Namespace: namespace, Name: name, Slot: f.Slot, From: f.From, To: f.To, StandIn: f.To != "" && !f.Home, State: f.State, Why: f.Why,
		})
	}
	for _, v := range ack.Fates.Volumes {
		_, namespace, name := v.Claim.Split()
		answer.Replicated = append(answer.Replicated, holonv1.VolumeFate{
			Namespace: namespace, Claim: name, State: v.State, From: v.From, To: v.To, AfterSeconds: v.After.Seconds(), Left: v.Left, Why: v.Why,
		})
	}
	return answer, nil
}
