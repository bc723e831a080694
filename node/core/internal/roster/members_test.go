package roster

import (
	"slices"
	"testing"

	"holon/crdt"
	"holon/crdt/state"
	"holon/p2p"
	"holon/p2p/swim"
)

// newcomer makes n1 just after it was let in by p2 and p3, whose records have not arrived.
func newcomer(t *testing.T) *Roster {
	ro := newRoster(t, 1)
	ro.cfg.Known = []p2p.Member{{ID: "p2"}, {ID: "p3"}}
	return ro
}

// If the first record to arrive is another newcomer's, the rest can come only from those who let this node in.
func TestANewcomerListensToThoseWhoLetItIn(t *testing.T) {
	ro := newcomer(t)
	expect := func(want ...p2p.PeerID) {
		t.Helper()
		var got []p2p.PeerID
		for _, m := range ro.TakeSpeakers() {
			got = append(got, m.ID)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%v may speak, want %v", got, want)
		}
	}
	ro.put(state.Member{Name: "n4", Peer: "p4"}, "")
	expect("p1", "p2", "p3", "p4")
	ro.put(state.Member{Name: "n3", Peer: "p3", Left: true}, "")
	expect("p1", "p2", "p4")
}

func TestANewcomerHasNoMajorityUntilItKnowsTheMembers(t *testing.T) {
	ro := newcomer(t)
	for _, m := range []state.Member{{Name: "n2", Peer: "p2"}, {Name: "n3", Peer: "p3"}} {
		if ro.Majority() {
			t.Errorf("it has a majority without the record of %s", m.Name)
		}
		ro.Assume(m, ro.env.Now)
		ro.Step()
	}
	if !ro.Majority() {
		t.Error("it has no majority with all members in reach")
	}
}

// A node that is cut off suspects the others for seconds before it gives them up, and must move no homes meanwhile.
func TestSuspectsMakeNoMajority(t *testing.T) {
	ro := newRoster(t, 3)
	ro.Observe(swim.Change{ID: "p2", To: swim.Suspect})
	if !ro.Majority() {
		t.Error("no majority with one suspect among three")
	}
	ro.Observe(swim.Change{ID: "p3", To: swim.Suspect})
	if ro.Majority() {
		t.Error("a majority with two suspects among three")
	}
}

// A machine that joins again through a member that lags behind gets an older stamp than its former self.
func TestANameGoesToTheMachineInReach(t *testing.T) {
	ro := newRoster(t, 1)
	ro.put(state.Member{Name: "n2", Peer: "former", Born: crdt.Stamp{Time: 9}}, "")
	ro.put(state.Member{Name: "n2", Peer: "again", Born: crdt.Stamp{Time: 5}}, "")
	if m, _ := ro.Member("n2"); m.Peer != "former" {
		t.Errorf("with neither in reach the name goes to %q, want the later stamp", m.Peer)
	}
	ro.Observe(swim.Change{ID: "again", To: swim.Alive})
	if m, _ := ro.Member("n2"); m.Peer != "again" {
		t.Errorf("the name goes to %q, which is out of reach", m.Peer)
	}
}
