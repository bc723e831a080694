package storage

import (
	"errors"
	"testing"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/step"
)

// convertible has the claim data, with a local volume here.
func convertible(t *testing.T) (*parttest.Node, *Storage, Rebinding) {
	n, st := newStorage(t)
	n.Say("n1", state.NodeStatus{})
	n.Say("n2", state.NodeStatus{})
	provision(t, st)
	n.Settle(removalRetry)
	return n, st, Rebinding{Claim: data, Converts: st.Locate(data).Claim.Binding}
}

func commit(t *testing.T, st *Storage, r Rebinding) (volume string) {
	t.Helper()
	volume, err := st.BeginRebind(r)
	if err != nil {
		t.Fatal(err)
	}
	st.Observe(append([]string{volume}, st.local...))
	return volume
}

func wantClass(t *testing.T, st *Storage, volume, class string) {
	t.Helper()
	if claim := st.Locate(data).Claim; claim.Volume != volume || claim.Class() != class || claim.Replicated() != (class == valid.ReplicatedClass) {
		t.Fatalf("the claim has %s and the class %s, want %s and %s", claim.Volume, claim.Class(), volume, class)
	}
}

func TestAConversionChangesVolumeAndClassTogether(t *testing.T) {
	_, st, r := convertible(t)
	for _, class := range []string{valid.ReplicatedClass, valid.LocalClass} {
		before := st.Locate(data).Claim
		r.Converts = before.Binding
		volume := commit(t, st, r)
		wantClass(t, st, before.Volume, before.Class())
		if _, err := st.EndRebind(r, "VolumeConverted", class); err != nil {
			t.Fatal(err)
		}
		if wantClass(t, st, volume, class); st.Fate(before.Volume).State != VolumeUnused {
			t.Errorf("the old volume is %s", st.Fate(before.Volume).State)
		}
		st.SetImages(map[string]Image{volume: {Usable: true, Mounted: true}})
	}
}

func TestNoPodWritesToTheOldVolumeAfterACrashOfAConversion(t *testing.T) {
	_, st, r := convertible(t)
	volume := commit(t, st, r)
	if st.EndConversion(data); !st.Held(newPod) { // nothing else holds it, as in the next daemon
		t.Error("a pod may start on the volume that the claim is about to lose")
	}
	st.BringBack()
	if wantClass(t, st, volume, valid.ReplicatedClass); st.Held(newPod) {
		t.Error("the pod is still held")
	}
}

func TestAConversionOfOtherDataIsRefused(t *testing.T) {
	_, st, r := convertible(t)
	volume := commit(t, st, r)
	if _, err := st.EndRebind(r, "", ""); err != nil {
		t.Fatal(err)
	}
	st.SetImages(map[string]Image{volume: {Usable: true, Mounted: true}})
	if _, err := st.BeginRebind(r); !errors.Is(err, step.ErrStays) {
		t.Errorf("with the files of the former volume: %v", err)
	}
	r.Converts = st.Locate(data).Claim.Binding
	st.SetImages(map[string]Image{volume: {Usable: true}})
	if _, err := st.BeginRebind(r); !errors.Is(err, step.ErrStays) {
		t.Errorf("after the primary has given up its mount: %v", err)
	}
}

func TestAStoredClassHidesTheReplicatedOne(t *testing.T) {
	n, st, r := convertible(t)
	n.Apply(state.MakeKey(state.StorageClasses, "", valid.ReplicatedClass), "provisioner: driver.longhorn.io")
	if _, err := st.BeginRebind(r); !errors.Is(err, step.ErrStays) {
		t.Errorf("the claim would get a class whose volumes are directories: %v", err)
	}
}

func TestNoConversionWhileAMemberIsOlder(t *testing.T) {
	n, st, r := convertible(t)
	n.Say("n2", state.NodeStatus{Level: state.ReplicasLevel - 1})
	if _, err := st.BeginRebind(r); !errors.Is(err, step.ErrStays) {
		t.Errorf("n2 would take the volume for a directory: %v", err)
	}
}

func TestAnImportTakesTheParametersOfTheClass(t *testing.T) {
	n, st := newStorage(t)
	n.Say("n1", state.NodeStatus{})
	n.Say("n2", state.NodeStatus{})
	n.Apply(state.MakeKey(state.StorageClasses, "", "safe"), "{provisioner: holon.dev/replicated, parameters: {copies: '3'}}")
	n.Apply(data, "spec: {storageClassName: safe}")
	commit(t, st, Rebinding{Claim: data})
	_, err := st.EndRebind(Rebinding{Claim: data}, "VolumeImported", "an archive")
	if claim := st.Locate(data).Claim; err != nil || !claim.Replicated() || claim.Class() != "safe" || claim.Policy().Copies != 3 {
		t.Errorf("%s of the class %s with %+v: %v", claim.Volume, claim.Class(), claim.Policy(), err)
	}
}

func TestDataWithACopyInReachIsNotGivenUp(t *testing.T) {
	n, st := newStorage(t)
	claim := st.Locate(data).Claim
	volume := state.FoundedBy(claim.NextVolume(), "p1")
	custody := state.EncodeRegister(state.Custody{Term: 1, Primary: "n1", Copies: []string{"n2"}})
	if err := errors.Join(st.setBinding(claim, state.Binding{Node: "n1", Volume: volume}), n.Env.SetRanked(data, claim.UID, state.CustodyPath(volume), 1, custody)); err != nil {
		t.Fatal(err)
	}
	n.Say("n2", state.NodeStatus{Disks: state.Disks{Images: []state.Image{{Volume: volume, Usable: true}}}})
	n.Loses("n1")
	if err := st.Abandon(data, "", false); !errors.Is(err, step.ErrStays) {
		t.Errorf("while n2 has a copy: %v", err)
	}
	n.Loses("n2")
	if err := st.Abandon(data, "", false); err != nil {
		t.Errorf("once n2 is away too: %v", err)
	}
}

func TestAnUndeletedVolumeBringsItsClass(t *testing.T) {
	_, st, r := convertible(t)
	heir := st.Founded(st.Locate(data).Claim.HeirOf(r.Converts.Volume))
	if err := st.BindHeir(st.Locate(data).Claim, heir); err != nil {
		t.Fatal(err)
	}
	wantClass(t, st, heir, valid.ReplicatedClass)
}
