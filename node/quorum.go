package node

import (
	"context"

	"holon/node/api"
	"holon/node/core"
	"holon/node/internal/shell/object"
)

var _ api.QuorumKeeper = backend{} // the server asks for it at run time

// RecoverQuorum replaces voters that are lost for good, or says by whom it would.
func (n *Node) RecoverQuorum(ctx context.Context, dryRun bool) (api.QuorumRecovered, error) {
	former := n.explain.Quorum().Voters
	ack, err := n.ask(ctx, core.RecoverQuorum{DryRun: dryRun})
	return api.QuorumRecovered{Node: n.cfg.Identity.Name, DryRun: dryRun, Former: former, Voters: ack.Voters}, object.EvictionError(err)
}
