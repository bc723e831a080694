package storage

import (
	"errors"
	"slices"
	"testing"

	"holon/crdt/state"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/step"
)

var (
	data   = parttest.Key(state.Claims, "data")
	newPod = Mounts{Uses: []state.ClaimUse{{Claim: data, Volume: "v"}}}
)

func nobody(string) string { return "" }

// newStorage has the unbound claim data, and no volumes.
func newStorage(t *testing.T) (*parttest.Node, *Storage) {
	n := parttest.New(t, 3)
	st := New(n.Env, n.Roster, n.Catalog, nil)
	n.Readers[state.Claims], n.Readers[state.Volumes], n.Parts = st.ReadClaim, st.ReadVolume, []parttest.Part{st}
	n.Apply(data, "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}")
	st.Observe([]string{})
	n.Settle(0)
	return n, st
}

// provision does what the runner does before the first pod of the claim starts here.
func provision(t *testing.T, st *Storage) (volume string) {
	t.Helper()
	volume = st.Unmade(newPod)
	st.Observe([]string{volume})
	if err := errors.Join(st.Check(newPod), st.Bind(newPod, nobody)); err != nil || volume == "" {
		t.Fatalf("volume %q: %v", volume, err)
	}
	return volume
}

func TestTheFirstPodBindsItsClaimToThisNode(t *testing.T) {
	_, st := newStorage(t)
	volume := provision(t, st)
	got, err := st.VolumeOf(newPod, &newPod.Uses[0])
	if at := st.Locate(data); at.Node != "n0" || got != volume || err != nil || st.Misplaced(newPod) {
		t.Errorf("the data is on %q in %q (%v), want on n0 in %q", at.Node, got, err, volume)
	}
}

func TestAVolumeThatHasVanishedIsReportedAndNotMadeAgain(t *testing.T) {
	_, st := newStorage(t)
	volume := provision(t, st)
	st.Observe([]string{})
	if st.Unmade(newPod) != "" || st.Check(newPod) == nil {
		t.Error("a pod may start with an empty volume in its place")
	}
	if got := st.Report(); !slices.Equal(got, []string{volume}) || !st.Lost(st.Locate(data).Claim) {
		t.Errorf("reported as missing: %v, want %s", got, volume)
	}
}

func TestDataOnAnotherNodeIsGivenUpOnlyWhenThatIsUnreachable(t *testing.T) {
	n, st := newStorage(t)
	claim := st.Locate(data).Claim
	if err := st.setBinding(claim, state.Binding{Node: "n1", Volume: claim.NextVolume()}); err != nil {
		t.Fatal(err)
	}
	if err := st.Abandon(data, "", false); !errors.Is(err, step.ErrStays) || !st.Misplaced(newPod) {
		t.Errorf("while n1 is there: %v, and a pod here is misplaced: %v", err, st.Misplaced(newPod))
	}
	n.Loses("n1")
	if err := st.Abandon(data, "", false); err != nil || st.Misplaced(newPod) {
		t.Errorf("once n1 is away: %v, and a pod here is misplaced: %v", err, st.Misplaced(newPod))
	}
	if old := (Mounts{Uses: newPod.Uses, Has: map[string]string{"v": claim.NextVolume()}}); !st.Misplaced(old) {
		t.Error("a pod may go on with the data that was given up")
	}
}

func TestAudit(t *testing.T) {
	n, st := newStorage(t)
	parttest.Plant(t, st.Audit, "which claims have which volumes", func() {
		n.Apply(data, "spec: {volumeName: disk}")
		st.stale = false
	})
}
