package explain

import (
	"fmt"
	"strings"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
)

// backupsNamedMax bounds how many claims one sentence names.
const backupsNamedMax = 4

// backupTroubles says which backups have failed, are overdue or are damaged, in one sentence for each target and phase.
func backupTroubles(now *cache.State) (say []string) {
	for _, o := range now.List(state.BackupTargets, "") {
		var t state.BackupTarget
		if kinds.IntoGo(o.Value(), &t) != nil || t.Spec.Suspend {
			continue
		}
		say = append(say, inPhase(&t, state.BackupFailed, "have failed")...)
		say = append(say, inPhase(&t, state.BackupOverdue, "are overdue")...)
		say = append(say, inPhase(&t, state.BackupDamaged, "are damaged")...)
	}
	return say
}

func inPhase(t *state.BackupTarget, phase, words string) []string {
	var names []string
	var why string // of the first; a target that is gone gives the same for all
	note := func(name string, s *state.BackupState) {
		if s.Phase != phase {
			return
		}
		if names = append(names, name); why == "" && s.Message != "" {
			why = " " + name + ": " + strings.TrimSuffix(s.Message, ".") + "."
		}
	}
	for i := range t.Status.Claims {
		c := &t.Status.Claims[i]
		note(c.Namespace+"/"+c.Name, &c.BackupState)
	}
	note("the cluster's objects", &t.Status.Objects)
	switch more := len(names) - backupsNamedMax; {
	case len(names) == 0:
		return nil
	case len(names) == 1:
		why = strings.Replace(why, names[0]+":", "The cause:", 1)
	case more > 0:
		names = append(names[:backupsNamedMax], fmt.Sprintf("%d more", more))
	}
	return []string{fmt.Sprintf("Backups to %s %s for %s.%s See 'holon backup ls', and try again with 'holon backup now'.",
		t.Name, words, strings.Join(names, ", "), why)}
}
