package backup

import (
	"context"

	"holon/node/api/holonv1"
	"holon/node/internal/shell/peers"
)

// progressProtocol asks a node how far its backup has come.
const progressProtocol = "/holon/backup-progress/1"

func progressCall(own func() holonv1.BackupProgress) peers.Call[struct{}, holonv1.BackupProgress] {
	return peers.Call[struct{}, holonv1.BackupProgress]{
		Protocol: progressProtocol, Timeout: peers.AnswerTimeout, Silent: peers.AsItIs,
		Here: func(context.Context, struct{}) (holonv1.BackupProgress, error) { return own(), nil },
	}
}

// BackupProgress implements api.BackupInspector.
func (c *Checker) BackupProgress(ctx context.Context, node string) (holonv1.BackupProgress, error) {
	return progressCall(c.cfg.Progress).Ask(ctx, c.cfg.Peers, node, struct{}{})
}
