package core

import (
	"holon/crdt/state"
	"holon/node/core/internal/backup"
)

// BackupReading is what a BackupOrder of the kind ReadBackups is to do.
type BackupReading = backup.Reading

// ReadBackups is a kind of BackupOrder.
const ReadBackups = backup.ReadBack

// RecordBackupFinding stores what a check or a restore has seen of a repository at a BackupTarget.
type RecordBackupFinding struct {
	Target  string
	Finding state.BackupFinding
}

func (RecordBackupFinding) op() {}
