package snapshot

import (
	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/backup"
)

// NewRestoreCommand is `holon restore`.
//
// Deprecated: that verb restores backups, not snapshots, and holon's own root command has it.
func NewRestoreCommand(shared *client.App) *cobra.Command { return backup.NewRestoreCommand(shared) }
