package backup

import (
	"context"

	"holon/node/api"
	"holon/node/internal/shell/peers"
)

// progressProtocol asks a node how far its backup has come.
const progressProtocol = "/holon/backup-progress/1"

// BackupProgress implements api.BackupInspector.
func (c *Checker) BackupProgress(ctx context.Context, node string) (api.BackupProgress, error) {
	if node == c.cfg.Node {
		return c.cfg.Progress(), nil
	}
	member, err := c.cfg.Peers.Reach(node)
	if err != nil {
		return api.BackupProgress{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, peers.AnswerTimeout)
	defer cancel()
	return peers.Ask[api.BackupProgress](ctx, c.cfg.Peers, member.Peer, progressProtocol, struct{}{})
}
