package explain

import (
	"fmt"
	"slices"
	"testing"

	"holon/crdt/state"
	"holon/node/api/cache"
)

func TestStatusNamesFailedAndOverdueBackups(t *testing.T) {
	claims := func(n int, phase, message string) (all []state.ClaimBackup) {
		for i := range n {
			all = append(all, state.ClaimBackup{Namespace: "shop", Name: fmt.Sprint(phase[:1], i), BackupState: state.BackupState{Phase: phase, Message: message}})
		}
		return all
	}
	const next = " See 'holon backup ls', and try again with 'holon backup now'."
	for name, c := range map[string]struct {
		objects string
		claims  []state.ClaimBackup
		stopped bool
		want    []string
	}{
		"all is well": {claims: slices.Concat(claims(1, state.BackupCurrent, ""), claims(1, state.BackupPending, ""), claims(1, state.BackupExcluded, ""))},
		"stopped":     {claims: claims(1, state.BackupFailed, "full"), stopped: true},
		"objects":     {objects: state.BackupOverdue, want: []string{"Backups to nas are overdue for the cluster's objects." + next}},
		"both": {claims: slices.Concat(claims(1, state.BackupOverdue, "n2 is away"), claims(1000, state.BackupFailed, "full.")), want: []string{
			"Backups to nas have failed for shop/F0, shop/F1, shop/F2, shop/F3, 996 more. shop/F0: full." + next,
			"Backups to nas are overdue for shop/O0. The cause: n2 is away." + next,
		}},
	} {
		target := state.BackupTarget{Status: state.BackupTargetStatus{Objects: state.BackupState{Phase: c.objects}, Claims: c.claims}}
		target.Name, target.Spec.Suspend = "nas", c.stopped
		value, err := state.Unstructured(&target)
		if err != nil {
			t.Fatal(err)
		}
		objects := cache.New(1, 1, nil)
		if err := objects.Apply([]cache.Object{{Key: cache.Key{Resource: state.BackupTargets, Name: "nas"}, Source: cache.Decoded(value)}}, nil); err != nil {
			t.Fatal(err)
		}
		if got := backupTroubles(objects.Now()); !slices.Equal(got, c.want) {
			t.Errorf("%s:\n got %q\nwant %q", name, got, c.want)
		}
	}
}
