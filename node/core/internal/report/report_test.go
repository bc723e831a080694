package report

import (
	"slices"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/agreement/fences"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/run"
	"holon/node/core/internal/scale"
	"holon/node/core/internal/show"
	"holon/node/core/internal/snapshot"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/volume/replicated"
)

// newReporter is n0 of three, and has sent its first status.
func newReporter(t *testing.T) (*parttest.Node, *Reporter) {
	n := parttest.New(t, 3)
	n.Env.Host.Runtime.Name = "fake"
	n.Env.Clocks.HearOwn(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli(), n.Env.Now)
	collector, st := gc.New(n.Env, n.Roster, n.Catalog), storage.New(n.Env, n.Roster, n.Catalog, nil)
	pl := plan.New(n.Cluster, collector, st, plan.Config{LostAfter: time.Hour})
	rn, board := run.New(n.Cluster, st, pl, fences.New(n.Env, n.Roster, n.Cluster.Votes, nil), nil, run.Config{}), show.New(n.Cluster, collector, st, pl).Board()
	cu, _ := replicated.New(n.Cluster, st, pl, rn, 1, func(string, func(string, []byte) error) error { return nil })
	rp := New(n.Cluster, st, pl, rn, cu, scale.New(n.Cluster, pl, board), snapshot.New(n.Env, n.Roster, board), Config{Epoch: 1, Level: state.Level})
	n.Parts = []parttest.Part{st, pl, rn, rp}
	n.Settle(0)
	return n, rp
}

func TestAStatusGoesOutSoonAfterAChangeAndRarelyWithout(t *testing.T) {
	n, rp := newReporter(t)
	expect := func(after time.Duration, seq uint64) {
		t.Helper()
		if n.Settle(after); rp.statuses.Own().Seq != seq {
			t.Errorf("%d statuses have gone out, want %d", rp.statuses.Own().Seq, seq)
		}
	}
	expect(0, 1)
	rp.run.Drain(true)
	expect(StatusSoon-1, 1)
	expect(1, 2)
	n.Env.Journal.Note(step.ReportChanged) // and it is the same
	expect(statusAgain-1, 2)
	expect(1, 3)
	if !rp.statuses.Own().Draining || len(n.Env.Out.Send) != 3*2 {
		t.Errorf("the last is %+v, and %d frames were sent, want each status to both peers", rp.statuses.Own(), len(n.Env.Out.Send))
	}
}

func TestTheGravestReasonNotToBeReadyIsGiven(t *testing.T) {
	n, rp := newReporter(t)
	for _, test := range []struct {
		worsen func()
		reason string
	}{
		{func() {}, "HolonReady"},
		{func() { n.Env.Host.Runtime.Name = "" }, "Starting"},
		{func() { n.Env.Host.RuntimeError = "no socket" }, state.RuntimeUnavailable},
		{func() { n.Env.Host.DiskError = "full" }, state.DiskFailure},
		{func() { rp.run.ShutDown(false) }, NodeShutdown},
	} {
		test.worsen()
		conditions := rp.describe().Conditions
		if got := conditions[len(conditions)-1]; got.Type != "Ready" || got.Reason != test.reason || got.True != (test.reason == "HolonReady") {
			t.Errorf("the condition is %+v, want %s", got, test.reason)
		}
	}
}

func TestAViewThatWasHandedOutNeverChanges(t *testing.T) {
	n, rp := newReporter(t)
	n.Runs("n1")
	n.Settle(0)
	first := rp.Take()
	if n.Settle(time.Second); rp.Take() != nil {
		t.Error("there is a new view, and nothing has changed")
	}
	n.Runs("n1")
	n.Settle(0)
	if before, now := first.Members[1].Status.Seq, rp.Take().Members[1].Status.Seq; before != 1 || now != 2 {
		t.Errorf("the two views have the statuses %d and %d of n1, want 1 and 2", before, now)
	}
}

func TestStrayCopiesInReachAreListedHoweverTheViewIsMade(t *testing.T) {
	n, rp := newReporter(t)
	unknown := state.DerivedUID("a Snapshot that is not here")
	expect := func(want ...snapshot.StrayCopy) {
		t.Helper()
		n.Settle(0)
		if published, fresh := rp.Take().Strays, rp.View().Strays; !slices.Equal(published, want) || !slices.Equal(fresh, want) {
			t.Errorf("the published view lists %v, one made from nothing %v, want %v", published, fresh, want)
		}
	}
	for range 2 { // a node's first status makes the view from nothing, the next only updates it
		n.Say("n1", state.NodeStatus{Copies: []state.SnapshotCopy{{UID: unknown, State: state.CopyKept}}})
		expect(snapshot.StrayCopy{Node: "n1", UID: unknown})
	}
	n.Loses("n1")
	expect()
}

func TestAudit(t *testing.T) {
	n, rp := newReporter(t)
	parttest.Plant(t, rp.Audit, "the members are", func() { n.Unnoted(func() { n.Runs("n1") }) })
}
