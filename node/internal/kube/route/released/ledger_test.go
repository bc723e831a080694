package released

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/view"
)

var ledgerNow = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

func stoppedClock() (time.Time, bool) { return ledgerNow, true }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// backedUp has claims on n1, each of which stands differently at the targets nas (a directory on n2), own (one on n1)
// and old (suspended).
func backedUp(t *testing.T) *cache.Cache {
	var objects []cache.Object
	for _, name := range []string{"current", "failed", "near", "never", "renewed", "rested", "unbound"} {
		phase := map[bool]string{true: "Pending", false: "Bound"}[name == "unbound"]
		objects = append(objects, cache.Object{Key: cache.Key{Resource: state.Claims, Namespace: "shop", Name: name}, Source: cache.Decoded{
			"metadata": map[string]any{"uid": name, "annotations": map[string]any{"volume.kubernetes.io/selected-node": "n1"}},
			"status":   map[string]any{"phase": phase},
		}})
	}
	of := func(uid, phase string, hours int) state.ClaimBackup {
		c := state.ClaimBackup{Namespace: "shop", Name: uid, UID: uid, BackupState: state.BackupState{Phase: phase}}
		if hours > 0 {
			c.LastGood = &state.Backup{Time: metav1.NewTime(ledgerNow.Add(-time.Duration(hours) * time.Hour))}
		}
		if phase == state.BackupFailed {
			c.Message = "it is full"
		}
		return c
	}
	predecessor := of("renewed", state.BackupCurrent, 1)
	predecessor.UID = "another"
	for name, target := range map[string]struct {
		url    string
		claims []state.ClaimBackup
	}{
		"nas": {"dir:n2:/b", []state.ClaimBackup{of("current", state.BackupCurrent, 5), of("failed", state.BackupFailed, 30), of("never", state.BackupPending, 0), predecessor}},
		"own": {"dir:n1:/b", []state.ClaimBackup{of("current", state.BackupCurrent, 1), of("failed", state.BackupCurrent, 2), of("near", state.BackupCurrent, 3)}},
		"old": {"sftp:u@h:/b", []state.ClaimBackup{of("current", state.BackupCurrent, 90), of("rested", state.BackupFailed, 99)}},
	} {
		value, err := state.Unstructured(&state.BackupTarget{
			ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: state.BackupTargetSpec{URL: target.url, Suspend: name == "old"},
			Status: state.BackupTargetStatus{Claims: target.claims},
		})
		check(t, err)
		objects = append(objects, cache.Object{Key: cache.Key{Resource: state.BackupTargets, Name: name}, Source: cache.Decoded(value)})
	}
	c := cache.New(1, 1, nil)
	check(t, c.Apply(objects, nil))
	return c
}

func lastText(b *holonv1.LastBackup) string {
	if b == nil {
		return "none"
	}
	return fmt.Sprint(b.Target, " ", b.AgeSeconds/3600, "h", map[bool]string{true: " same node"}[b.SameNode])
}

func TestAVolumeShowsItsWorstPhaseAndItsBestBackup(t *testing.T) {
	l, err := readBackupLedger(backedUp(t), stoppedClock)
	check(t, err)
	for claim, want := range map[string]string{
		"current": "Current, nas 5h, ", "failed": "Failed, nas 30h, nas: it is full", "near": "Current, own 3h same node, ",
		"never": "Pending, none, ", "renewed": "None, none, ", "rested": "None, old 99h, ", "deleted": "None, none, ",
	} {
		b := l.backupOf(&holonv1.VolumeInfo{Node: "n1", Namespace: "shop", Claim: claim})
		if got := b.Phase + ", " + lastText(b.LastGood) + ", " + b.Message; got != want {
			t.Errorf("%s: %q, want %q", claim, got, want)
		}
	}
}

func TestWhatIfCountsNoBackupOnALostNode(t *testing.T) {
	l, err := readBackupLedger(backedUp(t), stoppedClock)
	check(t, err)
	for _, c := range []struct{ lose, data, targets []string }{
		{[]string{"n1"}, []string{"current nas 5h", "failed nas 30h", "near none", "never none", "renewed none", "rested old 99h"}, []string{"own"}},
		{[]string{"n1", "n2"}, []string{"current old 90h", "failed none", "near none", "never none", "renewed none", "rested old 99h"}, []string{"nas", "own"}},
		{[]string{"n2"}, nil, []string{"nas"}},
		{[]string{"n"}, nil, nil},
	} {
		w := holonv1.WhatIf{Lose: c.lose}
		check(t, l.addLosses(&w))
		var data []string
		for _, d := range w.Data {
			data = append(data, d.Claim+" "+lastText(d.LastGood))
		}
		if !slices.Equal(data, c.data) || !slices.Equal(w.BackupTargets, c.targets) {
			t.Errorf("without %v: %q and the targets %q", c.lose, data, w.BackupTargets)
		}
	}
}

func TestWhatIfLosesNoDataThatHasACopy(t *testing.T) {
	l, err := readBackupLedger(backedUp(t), stoppedClock)
	check(t, err)
	all := holonv1.WhatIf{Lose: []string{"n1"}}
	check(t, l.addLosses(&all))
	copied, lost := all.Data[0], all.Data[1]
	w := holonv1.WhatIf{Lose: all.Lose, Replicated: []holonv1.VolumeFate{
		{Namespace: copied.Namespace, Claim: copied.Claim, Left: []string{"n2"}}, {Namespace: lost.Namespace, Claim: lost.Claim},
	}}
	check(t, l.addLosses(&w))
	if len(w.Data) != len(all.Data)-1 || w.Data[0].Claim != lost.Claim {
		t.Errorf("lost are %+v, want all but %s", w.Data, copied.Claim)
	}
}

func TestTheViewNamesTheTroublesOfTargetsThatAreNotSuspended(t *testing.T) {
	var all []view.BackupTarget
	for _, o := range backedUp(t).Now().List(state.BackupTargets, "") {
		all = append(all, view.BackupTargetOf(o))
	}
	const want = `[{"name":"nas","last":"2026-01-02T11:00:00Z","troubled":1,"troubles":[{"namespace":"shop","claim":"failed","phase":"Failed","message":"it is full"}]},` +
		`{"name":"old","last":"2025-12-29T18:00:00Z","troubled":0},{"name":"own","last":"2026-01-02T11:00:00Z","troubled":0}]`
	if got, _ := json.Marshal(all); string(got) != want {
		t.Errorf("got %s", got)
	}
}
