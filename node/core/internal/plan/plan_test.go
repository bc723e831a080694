package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/storage"
	"holon/scheduler"
)

const lostAfter = 5 * time.Minute

// newPlanner has made its first plan for idle nodes.
func newPlanner(t *testing.T, members int) (*parttest.Node, *Planner) {
	n := parttest.New(t, members)
	st := storage.New(n.Env, n.Roster, n.Catalog, nil)
	pl := New(n.Cluster, gc.New(n.Env, n.Roster, n.Catalog), st, Config{RankDelay: parttest.RankDelay, LostAfter: lostAfter})
	n.Parts = []parttest.Part{st, pl}
	n.Idle()
	n.Settle(0)
	return n, pl
}

// placements are the homes and stand-ins in a fresh plan for a workload.
func placements(pl *Planner, w *state.Workload) (list []string) {
	for _, a := range pl.compute(pl.CopyView(), w.UID).actions {
		switch a := a.(type) {
		case setHome:
			list = append(list, fmt.Sprintf("home %s@%d", a.home.Node, a.home.Term))
		case setStandIn:
			list = append(list, "stand-in "+a.standIn.Node)
		}
	}
	slices.Sort(list)
	return list
}

func TestAPlanIsAValueAndWritesNothing(t *testing.T) {
	n, pl := newPlanner(t, 3)
	w := n.Workload(state.Deployments, "web", 3)
	noted := n.Env.Journal.Len()
	if got, want := placements(pl, w), []string{"home n0@1", "home n1@1", "home n2@1"}; !slices.Equal(got, want) {
		t.Errorf("the plan is %v, want %v", got, want)
	}
	if len(n.Catalog.Slots(w.UID)) > 0 || n.Env.Journal.Len() != noted {
		t.Error("computing a plan has changed something")
	}
}

func TestAHomeMovesOnlyAfterAWhileAndWithAMajority(t *testing.T) {
	for _, test := range []struct {
		members int
		away    time.Duration
		want    string
	}{{3, time.Minute, "stand-in n0"}, {3, lostAfter, "home n0@2"}, {2, lostAfter, "stand-in n0"}} {
		n, pl := newPlanner(t, test.members)
		n.Apply(state.MakeKey(state.Nodes, "", "n2"), "spec: {unschedulable: true}")
		w := n.Workload(state.Deployments, "web", 1)
		n.Home(w, 0, "n1")
		n.Loses("n1")
		n.Env.Now += test.away
		if got := placements(pl, w); !slices.Equal(got, []string{test.want}) {
			t.Errorf("of %d members the home is away for %v: the plan is %v, want %s", test.members, test.away, got, test.want)
		}
	}
}

func TestAStandbyWritesInItsTurn(t *testing.T) {
	for rank := range 3 {
		n, pl := newPlanner(t, 3)
		w := n.Workload(state.Deployments, "web", 1)
		for scheduler.Rank(w.UID, n.Names, "n0") != rank {
			n.Delete(w.Key)
			w = n.Workload(state.Deployments, "web", 1)
		}
		if n.Settle(0); rank > 0 {
			if n.Settle(time.Duration(rank)*parttest.RankDelay - 1); !pl.Unwritten(w.UID) || len(n.Catalog.Slots(w.UID)) > 0 {
				t.Errorf("rank %d does not wait for its turn", rank)
			}
			n.Settle(1)
		}
		if pl.Unwritten(w.UID) || len(n.Catalog.Slots(w.UID)) != 1 {
			t.Errorf("rank %d does not write in its turn", rank)
		}
	}
}

func TestAPassiveNodePlansNothing(t *testing.T) {
	n, _ := newPlanner(t, 1)
	n.Env.Passive = true
	w := n.Workload(state.Deployments, "web", 1)
	if n.Settle(time.Minute); len(n.Catalog.Slots(w.UID))+len(n.Catalog.Revisions(w.UID)) > 0 {
		t.Error("it has written a plan")
	}
}

func TestAWorkloadThatWaitsGetsTheRoomThatAnotherFrees(t *testing.T) {
	n, pl := newPlanner(t, 1)
	full := n.Workload(state.Deployments, "full", 10)
	n.Settle(0)
	w := n.Workload(state.Deployments, "late", 1)
	if n.Settle(0); !strings.Contains(pl.Reason(w, 0), "cpu") || n.Facts("FailedScheduling") != 1 {
		t.Errorf("on a full node it waits because %q, which is said %d times", pl.Reason(w, 0), n.Facts("FailedScheduling"))
	}
	n.Delete(full.Key)
	if n.Settle(0); n.Catalog.Slot(w, 0).Home.Node != "n0" {
		t.Errorf("on an empty node it waits because %q", pl.Reason(w, 0))
	}
}

// After a split, the record of the slot that took a run may be all that tells of it. The former slot runs nothing until it lets go.
func TestASettledWorkloadLetsGoOfARunThatAnotherHasTaken(t *testing.T) {
	n, _ := newPlanner(t, 1)
	former, heir := n.Workload(state.Deployments, "former", 1), n.Workload(state.Deployments, "heir", 1)
	n.Settle(0)
	from, to := n.Catalog.Slot(former, 0), n.Catalog.Slot(heir, 0)
	taken := state.Taken{Run: from.RunID(from.Run.Revision, "n0"), As: to.RunID(to.Run.Revision, "n0"), Revision: to.Run.Revision, Hops: 1}
	if err := n.Env.Set(state.SlotKey(to.Namespace, to.ID), to.UID, map[string][]byte{state.SlotTaken: state.EncodeRegister(taken)}); err != nil {
		t.Fatal(err)
	}
	if n.Settle(0); n.Catalog.Slot(former, 0).Run.Nonce == from.Run.Nonce {
		t.Error("the former slot still claims the run")
	}
}

func TestChangesOfManyRunsArePlannedInBatches(t *testing.T) {
	n, pl := newPlanner(t, 2)
	w := n.Workload(state.Jobs, "work", 1)
	n.Settle(0)
	var runs []state.RunStatus
	for i := range state.SlotIndex(batchFrom) {
		runs = append(runs, n.Ready(w, i, "n1"))
	}
	n.Runs("n1", runs...)
	if n.Settle(0); !pl.Batching(w.UID) {
		t.Error("they are planned at once")
	}
	if n.Settle(batchFrom * batchPerRun); pl.AnyBatching() {
		t.Error("the batch does not end")
	}
}

func TestAuditFindsWhatTheJournalMissed(t *testing.T) {
	for want, change := range map[string]func(*parttest.Node){
		"no plan is about": func(n *parttest.Node) { n.Workload(state.Deployments, "new", 1) },
		"of workload":      func(n *parttest.Node) { n.Workload(state.Deployments, "web", 0) },
		"is kept as":       func(n *parttest.Node) { n.Say("n0", state.NodeStatus{OS: "linux"}) },
	} {
		n, pl := newPlanner(t, 1)
		n.Workload(state.Deployments, "web", 1)
		n.Settle(0)
		parttest.Plant(t, pl.Audit, want, func() {
			n.Unnoted(func() { change(n) })
			n.Settle(0)
		})
	}
}
