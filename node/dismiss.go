package node

import (
	"context"
	"slices"

	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/object"
)

// EvictMember ends the membership of another node for good.
func (n *Node) EvictMember(ctx context.Context, member string, e holonv1.MemberEviction) error {
	op := core.EvictMember{Member: member, Gone: e.Gone, Force: e.Force}
	var err error
	if e.HandOver && !e.Gone && !e.Force {
		if op.Consents, err = n.relieve(ctx, member); err != nil {
			return err
		}
	}
	_, err = n.ask(ctx, op)
	return object.APIError(err)
}

// noteEviction is told each view, by the committer.
func (n *Node) noteEviction(v *core.View) {
	if v.Evicted {
		n.evictedOnce.Do(func() { close(n.evicted) })
	}
}

// watchEviction ends the daemon of a node that was evicted, once its pods have stopped.
func (n *Node) watchEviction(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-n.evicted:
	}
	say := func(words string) { n.log.Warn("this node was evicted: " + words) }
	if err := n.waitForRuns(ctx, stopPatience, "stopping pods", allRuns, say); err != nil && ctx.Err() == nil {
		n.log.Error("pods of this evicted node may still be running", "error", err)
	}
	// Who was evicted has left by the record of it; whose name is another's says so itself.
	if _, err := n.ask(ctx, core.Leave{}); err != nil {
		n.log.Warn("cannot tell the other nodes that this node has left", "error", err)
	}
	host.Sleep(ctx, goodbye)
	if n.cfg.Left != nil && ctx.Err() == nil {
		n.cfg.Left()
	}
}

// Departure tells how the membership of a node has ended whose Config.Left was called.
func (n *Node) Departure() Departure {
	v := n.view.Load()
	d := Departure{By: v.EvictedBy, Replaced: v.Evicted && v.EvictedBy == ""}
	if !d.Dismissed() {
		return d
	}
	n.tokens.mu.Lock()
	defer n.tokens.mu.Unlock()
	for id := range n.tokens.known {
		d.Tokens = append(d.Tokens, id)
	}
	slices.Sort(d.Tokens)
	return d
}
