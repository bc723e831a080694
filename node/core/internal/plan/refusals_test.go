package plan

import (
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/parttest"
)

// A slot that moves during a surge offers its new home both revisions. A full one refuses both, in the order of their IDs.
func TestRefusingTheFormerRevisionHidesNothing(t *testing.T) {
	for _, order := range [][2]string{{"former", "present"}, {"present", "former"}} {
		n, slot := parttest.New(t, 2), state.SlotID{Workload: crdt.UID{7}}
		run := state.EncodeRegister(state.Run{Revision: "present", Prev: "former"})
		if err := n.Env.Set(state.SlotKey("default", slot), crdt.UID{8}, map[string][]byte{state.SlotRun: run}); err != nil {
			t.Fatal(err)
		}
		n.Say("n1", state.NodeStatus{Runs: []state.RunStatus{
			{Slot: slot, Run: "a", Revision: order[0], Refused: "OutOfpods"}, {Slot: slot, Run: "b", Revision: order[1], Refused: "OutOfpods"},
		}})
		rf := newRefusals(n.Cluster)
		rf.update(true)
		if _, refused := rf.by(slot, "n1"); !refused {
			t.Errorf("the refusals of %v leave the slot with n1", order)
		}
	}
}

// The hold doubles with each refusal, and not with each status that repeats one.
func TestARefusalThatStandsCountsOnce(t *testing.T) {
	n, slot := parttest.New(t, 2), state.SlotID{Workload: crdt.UID{7}}
	rf := newRefusals(n.Cluster)
	for times := 1; times <= 2; times++ {
		for range 4 {
			n.Say("n1", state.NodeStatus{Runs: []state.RunStatus{{Slot: slot, Run: "a", Revision: "r", Refused: state.Evicted}}})
			rf.update(true)
		}
		n.Say("n1", state.NodeStatus{})
		ends := rf.update(true)
		if got, want := ends-n.Env.Now, time.Duration(times)*refusalHold; got != want {
			t.Fatalf("refusal %d holds for %v, want %v", times, got, want)
		}
		n.Env.Now = ends
		rf.update(false)
		if _, refused := rf.by(slot, "n1"); refused {
			t.Fatalf("refusal %d holds for longer than that", times)
		}
	}
}
