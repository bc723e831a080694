package problems

import (
	"slices"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/view"
)

// backupTrouble is a backup that has failed, is overdue or is damaged.
type backupTrouble struct{ of, message, phase string }

const clusterObjects = "the cluster's objects"

func backupTroubles(o cache.Object) (list []backupTrouble) {
	var t state.BackupTarget
	if kinds.IntoGo(o.Value(), &t) != nil {
		return nil
	}
	for _, d := range t.Status.Damaged { // also at a target that is stopped, since its backups are still counted on
		of := clusterObjects
		if d.Name != "" {
			of = d.Namespace + "/" + d.Name
		}
		list = append(list, backupTrouble{of, d.Message, state.BackupDamaged})
	}
	note := func(of string, s *state.BackupState) {
		if !t.Spec.Suspend && (s.Phase == state.BackupFailed || s.Phase == state.BackupOverdue) {
			list = append(list, backupTrouble{of, s.Message, s.Phase})
		}
	}
	for i := range t.Status.Claims {
		c := &t.Status.Claims[i]
		note(c.Namespace+"/"+c.Name, &c.BackupState)
	}
	note(clusterObjects, &t.Status.Objects)
	return list
}

const tryBackupAgain = "Mend the cause, and try again with 'holon backup now'."

var backupProblems = []struct{ phase, id, reason, words, next string }{
	{state.BackupFailed, "failed", "BackupFailed", "have failed", tryBackupAgain},
	{state.BackupOverdue, "overdue", "BackupOverdue", "are overdue", tryBackupAgain},
	{state.BackupDamaged, "damaged", "BackupsDamaged", "are damaged", "'holon backup now' uploads again what the volume still has. " +
		"If damage remains, 'holon backup check --forget-damaged' removes the backups that lack data."},
}

// backups has one problem for each target and kind of trouble: a target that is gone gives all claims the same cause.
func backups(in *Input) (list []view.Problem) {
	for _, target := range in.finder.backups.of(in.Cache, state.BackupTargets, backupTroubles) {
		for _, kind := range backupProblems {
			p := view.Problem{
				ID: idOf(target.Key) + "/" + kind.id, Severity: view.Warning, Reason: kind.reason, Object: view.RefOf(target.Key),
				Next: kind.next, Command: "holon backup ls",
			}
			var names []string
			for _, t := range target.summary {
				if t.phase != kind.phase || slices.Contains(names, t.of) {
					continue
				}
				id, _ := in.blame(t.message)
				if names = append(names, t.of); len(names) == 1 {
					p.Cause, p.CausedBy = sentence(quote(t.message)), id
				} else if id != p.CausedBy {
					p.CausedBy = ""
				}
			}
			if len(names) > 1 && p.Cause != "" {
				p.Cause = names[0] + ": " + p.Cause
			}
			if len(names) > 0 {
				p.Summary = "Backups to " + target.Name + " " + kind.words + " for " + some(names)
				list = append(list, p)
			}
		}
	}
	return list
}
