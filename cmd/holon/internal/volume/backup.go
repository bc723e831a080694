package volume

import (
	"slices"
	"strings"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
)

// backupText is the BACKUP cell of a volume. A node of an earlier version says nothing about backups.
func backupText(b *holonv1.VolumeBackup) string {
	if b == nil {
		return "-"
	}
	text := cli.BackupAge(b.LastGood)
	switch {
	case b.Phase == state.BackupFailed, b.Phase == state.BackupOverdue, b.Phase == state.BackupDamaged, b.Phase == state.BackupExcluded:
		return text + ", " + strings.ToLower(b.Phase)
	case b.LastGood != nil && b.LastGood.SameNode:
		return text + ", same node"
	}
	return text
}

// adviseBackups tells a person what to do about the BACKUP column.
func adviseBackups(a *client.App, volumes []holonv1.VolumeInfo) {
	some := func(is func(*holonv1.VolumeBackup) bool) bool {
		return slices.ContainsFunc(volumes, func(v holonv1.VolumeInfo) bool { return v.Backup != nil && is(v.Backup) })
	}
	switch {
	case !term.IsTerminal(a.Out):
	case some(func(b *holonv1.VolumeBackup) bool { return b.Message != "" }):
		term.Fprintf(a.Err, "Some backups have failed or are overdue; 'holon backup ls' says why.\n")
	case some(func(b *holonv1.VolumeBackup) bool { return b.Phase == holonv1.BackupNone }):
		term.Fprintf(a.Err, "No backups are being made; 'holon backup to URL' sets them up.\n")
	}
}
