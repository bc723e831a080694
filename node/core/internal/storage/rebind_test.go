package storage

import (
	"errors"
	"testing"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// arrive does what the shell does up to the rename.
func arrive(t *testing.T, st *Storage) (volume string) {
	t.Helper()
	volume, err := st.BeginRebind(Rebinding{Claim: data})
	if err != nil {
		t.Fatal(err)
	}
	st.Observe(append([]string{volume}, st.local...))
	return volume
}

func TestOtherDataReplacesThatOfAClaimWhichIsKept(t *testing.T) {
	n, st := newStorage(t)
	old := provision(t, st)
	n.Settle(removalRetry)
	volume := arrive(t, st)
	st.BringBack()
	before, err := st.EndRebind(Rebinding{Claim: data}, "VolumeImported", "an archive")
	if now := st.Locate(data).Claim; err != nil || before.Volume != old || now.Volume != volume || now.Node != "n0" {
		t.Fatalf("from %+v to %+v: %v", before, now.Binding, err)
	}
	if !st.Misplaced(Mounts{Uses: newPod.Uses, Has: map[string]string{"v": old}}) || st.Misplaced(newPod) {
		t.Error("the pod that has the old data must stop, and a new one may start")
	}
	if st.Fate(old).State != VolumeUnused {
		t.Errorf("the old volume is %s", st.Fate(old).State)
	}
}

func TestACrashAfterTheRenameStillBindsTheNewData(t *testing.T) {
	n, st := newStorage(t)
	provision(t, st)
	n.Settle(removalRetry)
	volume := arrive(t, st)
	st.awaited = "" // as in the next daemon
	if st.BringBack(); st.Locate(data).Claim.Volume != volume {
		t.Errorf("the claim has %s, want %s", st.Locate(data).Claim.Volume, volume)
	}
}

func TestNewDataWinsOverAMoveAtTheSameTime(t *testing.T) {
	_, st := newStorage(t)
	provision(t, st)
	volume := arrive(t, st)
	if err := st.HandOver(st.Locate(data).Claim, "n1"); err != nil {
		t.Fatal(err)
	}
	before, err := st.EndRebind(Rebinding{Claim: data}, "VolumeImported", "an archive")
	if now := st.Locate(data).Claim; err != nil || before.Node != "n1" || before.Volume == volume || now.Volume != volume || now.Supersedes("n1", before.Volume) {
		t.Errorf("from %+v to %+v: %v", before, now.Binding, err)
	}
}

func TestARebindingIsRefused(t *testing.T) {
	n, st := newStorage(t)
	refused := func(why string, err, want error) {
		t.Helper()
		if !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", why, err, want)
		}
	}
	_, err := st.BeginRebind(Rebinding{Claim: data, UID: crdt.UID{1}})
	refused("for an earlier claim of that name", err, step.ErrStays)

	_, _ = st.BeginRebind(Rebinding{Claim: data})
	_, err = st.EndRebind(Rebinding{Claim: data}, "", "")
	refused("without the volume", err, step.ErrStays)

	arrive(t, st)
	_ = st.setBinding(st.Locate(data).Claim, state.Binding{Round: 5})
	_, err = st.EndRebind(Rebinding{Claim: data}, "", "")
	refused("after a later round", err, step.ErrStays)

	n.Apply(data, "spec: {volumeName: disk}")
	n.Settle(0)
	_, err = st.BeginRebind(Rebinding{Claim: data})
	refused("for a volume that a user defines", err, step.ErrStays)

	n.Delete(data)
	_, err = st.BeginRebind(Rebinding{Claim: data})
	refused("for a deleted claim", err, step.ErrNotFound)
}
