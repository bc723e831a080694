package problems

import (
	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/view"
)

// backupTrouble is a backup that has failed or is overdue.
type backupTrouble struct {
	of, message string
	failed      bool
}

func backupTroubles(o cache.Object) (list []backupTrouble) {
	var t state.BackupTarget
	if kinds.IntoGo(o.Value(), &t) != nil || t.Spec.Suspend {
		return nil
	}
	note := func(of string, s *state.BackupState) {
		if s.Phase == state.BackupFailed || s.Phase == state.BackupOverdue {
			list = append(list, backupTrouble{of, s.Message, s.Phase == state.BackupFailed})
		}
	}
	for i := range t.Status.Claims {
		c := &t.Status.Claims[i]
		note(c.Namespace+"/"+c.Name, &c.BackupState)
	}
	note("the cluster's objects", &t.Status.Objects)
	return list
}

// backups has one problem for the failed backups of a target and one for those that are overdue: a target that is gone gives all
// claims the same cause.
func backups(in *Input) (list []view.Problem) {
	for _, target := range in.finder.backups.of(in.Cache, state.BackupTargets, backupTroubles) {
		for _, failed := range []bool{true, false} {
			p := view.Problem{
				ID: idOf(target.Key) + "/overdue", Severity: view.Warning, Reason: "BackupOverdue", Object: view.RefOf(target.Key),
				Next: "Mend the cause, and try again with 'holon backup now'.", Command: "holon backup ls",
			}
			words := "are overdue"
			if failed {
				p.ID, p.Reason, words = idOf(target.Key)+"/failed", "BackupFailed", "have failed"
			}
			var names []string
			for _, t := range target.summary {
				if t.failed != failed {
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
				p.Summary = "Backups to " + target.Name + " " + words + " for " + some(names)
				list = append(list, p)
			}
		}
	}
	return list
}
