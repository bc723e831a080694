package evict

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
)

// crowded makes three nodes, of which n0 runs all three replicas of a Deployment.
func crowded(t *testing.T, patches ...string) (*parttest.Node, *Mover, *state.Workload) {
	n := parttest.New(t, 3)
	st := storage.New(n.Env, n.Roster, n.Catalog, nil)
	pl := plan.New(n.Cluster, gc.New(n.Env, n.Roster, n.Catalog), st, plan.Config{LostAfter: time.Hour})
	n.Parts = []parttest.Part{st, pl}
	n.Idle()
	w := n.Workload(state.Deployments, "web", 3, patches...)
	var runs []state.RunStatus
	for i := range state.SlotIndex(3) {
		n.Home(w, i, "n0")
		runs = append(runs, n.Ready(w, i, "n0"))
	}
	n.Runs("n0", runs...)
	n.Settle(0)
	return n, New(n.Cluster, pl), w
}

func oneMayGo(n *parttest.Node) {
	n.Apply(parttest.Key(state.Budgets, "web"), "spec: {minAvailable: 2, selector: {matchLabels: {app: web}}}")
}

func evict(mv *Mover, w *state.Workload, index state.SlotIndex) error {
	return mv.Evict(Eviction{Slot: state.SlotID{Workload: w.UID, Index: index}, Node: "n0"})
}

func TestDeletingAPodGivesItsSlotANewRunAtHome(t *testing.T) {
	n, mv, w := crowded(t)
	before := n.Catalog.Slot(w, 0)
	err := mv.DeletePod(before.ID)
	if s := n.Catalog.Slot(w, 0); err != nil || s.Run.Nonce != 1 || s.Home != before.Home {
		t.Errorf("the slot has %+v at %+v: %v", s.Run, s.Home, err)
	}
	if err := mv.DeletePod(state.SlotID{Workload: w.UID, Index: 9}); !errors.Is(err, step.ErrNotFound) {
		t.Errorf("of a slot that does not exist: %v", err)
	}
}

func TestAPodThatHasJustBecomeReadyIsProtectedByItsBudget(t *testing.T) {
	n, mv, w := crowded(t)
	oneMayGo(n)
	fresh := n.Ready(w, 0, "n0")
	fresh.Warming = true
	n.Runs("n0", fresh, n.Ready(w, 1, "n0"), n.Ready(w, 2, "n0"))
	n.Settle(0)
	if err := evict(mv, w, 0); !errors.As(err, new(*BudgetError)) {
		t.Errorf("it went as if it were not ready: %v", err)
	}
}

func TestAPodThatIsMovingCountsAgainstItsBudget(t *testing.T) {
	n, mv, w := crowded(t)
	oneMayGo(n)
	err := evict(mv, w, 0)
	home := n.Catalog.Slot(w, 0).Home
	if err != nil || home.Node == "n0" || home.Term != 2 {
		t.Fatalf("the first eviction gives the home %+v: %v", home, err)
	}
	n.Settle(0)
	var refused *BudgetError
	if err := evict(mv, w, 1); !errors.As(err, &refused) {
		t.Errorf("the second, while the first moves: %v", err)
	}
	n.Runs(home.Node, n.Ready(w, 0, home.Node))
	n.Settle(0)
	if err := evict(mv, w, 1); err != nil {
		t.Errorf("the second, once the first has arrived: %v", err)
	}
}

func TestAPodThatMustNotRunTwiceIsNotEvicted(t *testing.T) {
	_, mv, w := crowded(t, "metadata: {annotations: {"+state.StandInAnnotation+": "+state.StandInNever+"}}")
	if err := evict(mv, w, 0); !errors.Is(err, step.ErrTwice) {
		t.Errorf("got %v, want %v", err, step.ErrTwice)
	}
}

func TestNothingMovesWithoutAMajority(t *testing.T) {
	n, mv, w := crowded(t)
	n.Suspects("n1")
	n.Suspects("n2")
	n.Settle(0)
	_, err := mv.Rebalance(9, false)
	if evicted := evict(mv, w, 0); !errors.Is(evicted, step.ErrStays) || !errors.Is(err, step.ErrStays) {
		t.Errorf("evict: %v; rebalance: %v", evicted, err)
	}
}

func TestRebalanceDoesWhatItsDryRunSays(t *testing.T) {
	for _, test := range []struct {
		most, moves int
		budget      bool
	}{{9, 2, false}, {1, 1, false}, {9, 1, true}} {
		n, mv, w := crowded(t)
		if test.budget {
			oneMayGo(n)
		}
		said, _ := mv.Rebalance(test.most, true)
		if len(said) != test.moves || len(n.Catalog.Here(w.UID)) != 3 {
			t.Errorf("%+v: the dry run says %v and leaves %d slots here", test, said, len(n.Catalog.Here(w.UID)))
		}
		done, err := mv.Rebalance(test.most, false)
		if err != nil || !reflect.DeepEqual(done, said) || len(n.Catalog.Here(w.UID)) != 3-test.moves {
			t.Errorf("%+v: it moves %v and leaves %d slots here: %v", test, done, len(n.Catalog.Here(w.UID)), err)
		}
	}
}
