package backup

import (
	"sync/atomic"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/internal/backup/restic"
)

// A meter holds how far the backup of a claim has come, for users who watch. It is nil between backups.
type meter struct {
	atomic.Pointer[holonv1.BackupProgress]
}

// follow gives the callback for the passes over a claim.
func (m *meter) follow(claim *state.Claim) func(restic.Progress) {
	namespace, name := claim.Namespace, claim.Name
	return func(p restic.Progress) {
		m.Store(&holonv1.BackupProgress{Namespace: namespace, Claim: name, Bytes: p.Bytes})
	}
}

// Progress says what this node is backing up.
func (s *Saver) Progress() holonv1.BackupProgress {
	if p := s.meter.Load(); p != nil {
		return *p
	}
	return holonv1.BackupProgress{}
}
