package node

import (
	"context"

	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/object"
)

// RecoverQuorum replaces voters that are lost for good, or says by whom it would.
func (n *Node) RecoverQuorum(ctx context.Context, dryRun bool) (holonv1.QuorumRecovered, error) {
	former := n.monitor.Explainer.Quorum().Voters
	ack, err := n.ask(ctx, core.RecoverQuorum{DryRun: dryRun})
	return holonv1.QuorumRecovered{Node: n.cfg.Identity.Name, DryRun: dryRun, Former: former, Voters: ack.Voters}, object.EvictionError(err)
}
