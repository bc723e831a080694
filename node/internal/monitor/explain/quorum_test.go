package explain

import (
	"slices"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/core"
)

// failover is a cluster in which n2 has vanished with the lease of slot 1.
func failover() *core.View {
	run := func(name string, workload byte, slot state.SlotIndex, fence uint64) state.RunStatus {
		return state.RunStatus{Namespace: "shop", Name: name, Slot: state.SlotID{Workload: crdt.UID{workload}, Index: slot}, Fence: fence}
	}
	waiting := run("db-1", 1, 1, 0)
	waiting.Containers = []state.ContainerStatus{{State: "waiting", Reason: state.AwaitsLease, Message: "n2 has it"}}
	return &core.View{
		Members: []core.MemberView{
			{Name: "n1", State: "alive", Status: &state.NodeStatus{Runs: []state.RunStatus{waiting, run("db-0", 1, 0, 7), run("web", 2, 0, 0), run("mq", 3, 0, 9)}}},
			{Name: "n2", State: "unreachable", Status: &state.NodeStatus{Runs: []state.RunStatus{run("db-1", 1, 1, 3)}}},
			{Name: "old", State: "left", Status: &state.NodeStatus{Runs: []state.RunStatus{run("db-0", 1, 0, 1)}}},
			{Name: "pi", State: "alive", Status: &state.NodeStatus{Witness: true}},
		},
		Quorum: core.QuorumView{InReach: true, Calm: time.Minute, Voters: []core.VoterView{{Name: "n1", InReach: true}, {Name: "n2"}, {Name: "pi", InReach: true}}},
	}
}

func TestTheQuorumListsHoldersAndThoseWhoWait(t *testing.T) {
	q := quorumOf("n1", failover(), 1500*time.Millisecond)
	want := []holonv1.LeasedPod{
		{Namespace: "shop", Name: "db-0", Node: "n1", Fence: 7},
		{Namespace: "shop", Name: "db-1", Slot: 1, Node: "n1", Waits: "n2 has it"},
		{Namespace: "shop", Name: "db-1", Slot: 1, Node: "n2", Fence: 3, Unheard: true},
		{Namespace: "shop", Name: "mq", Node: "n1", Fence: 9},
	}
	if !slices.Equal(q.Pods, want) || q.Members != 3 || q.CalmSeconds != 59 || !q.Voters[2].Witness {
		t.Errorf("the quorum is %+v", q)
	}
}

func TestWhySaysWhoHoldsEachLease(t *testing.T) {
	slots, why := make([]core.SlotExplanation, 2), holonv1.Why{Slots: make([]holonv1.WhySlot, 2)}
	for i := range slots {
		slots[i].Slot.ID = state.SlotID{Workload: crdt.UID{1}, Index: state.SlotIndex(i)}
	}
	whyLeased(&why, slots, 10*time.Second, failover())
	want := []string{
		"it runs at most once: each slot needs a lease of 10s from a majority of the voters",
		"the voters are n1, n2 (out of reach), pi (witness); this side can agree",
		"n1 holds the lease, with fence 7",
		"n1 waits for the lease: n2 has it",
		"n2 held the lease with fence 3 when it was last heard",
	}
	if said := slices.Concat(why.Reasons, why.Slots[0].Reasons, why.Slots[1].Reasons); !slices.Equal(said, want) {
		t.Errorf("said %q", said)
	}
	if why.Slots[0].Holder != "n1" || why.Slots[0].Fence != 7 || why.Slots[1].Holder != "" {
		t.Errorf("the slots are %+v", why.Slots)
	}
}
