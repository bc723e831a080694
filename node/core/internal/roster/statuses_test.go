package roster

import (
	"fmt"
	"strings"
	"testing"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/p2p/swim"
)

// serving is a status of n2 with one ready run.
func serving(seq uint64) *state.NodeStatus {
	return &state.NodeStatus{Node: "n2", Epoch: 1, Seq: seq, Runs: []state.RunStatus{{Run: "run", Ready: true}}}
}

// noted gives the kinds of change that f notes.
func (ro *Roster) noted(f func()) (kinds step.Kind) {
	at := step.Cursor(ro.env.Journal.Len())
	f()
	for ch := range ro.env.Journal.Read(&at) {
		kinds |= ch.Kind
	}
	return kinds
}

func TestAStatusNotesWhatIsNewInIt(t *testing.T) {
	for name, test := range map[string]struct {
		edit func(*state.NodeStatus)
		want step.Kind
	}{
		"nothing":     {func(*state.NodeStatus) {}, 0},
		"a run":       {func(s *state.NodeStatus) { s.Runs[0].Ready = false }, step.RunChanged},
		"a refusal":   {func(s *state.NodeStatus) { s.Runs[0].Refused = "OutOfcpu" }, step.RunChanged | step.RunRefused},
		"its room":    {func(s *state.NodeStatus) { s.Allocatable.CPU = 1 }, step.NodeChanged},
		"its address": {func(s *state.NodeStatus) { s.HostIP = "192.0.2.1" }, step.RouteChanged | step.RunChanged},
		"a volume":    {func(s *state.NodeStatus) { s.Lacks = []string{"data"} }, step.LacksChanged},
		"a copy":      {func(s *state.NodeStatus) { s.Copies = make([]state.SnapshotCopy, 1) }, step.CopiesReported},
		"scaling":     {func(s *state.NodeStatus) { s.Scaled = make([]state.Scaled, 1) }, step.ScalingReported},
	} {
		ro, next := newRoster(t, 2), serving(2)
		ro.Statuses.Put("p2", serving(1))
		test.edit(next)
		if got, want := ro.noted(func() { ro.Statuses.Put("p2", next) }), step.StatusHeard|test.want; got != want {
			t.Errorf("%s: noted %#x, want %#x", name, got, want)
		}
	}
}

func TestOldStatusesAndThoseOfImpostorsAreIgnored(t *testing.T) {
	ro := newRoster(t, 3)
	ro.Statuses.Put("p2", serving(2))
	noted := ro.noted(func() {
		ro.Statuses.Put("p2", serving(1))
		ro.Statuses.Put("p3", serving(3))
	})
	if seq := ro.Statuses.Of("n2").Seq; seq != 2 || noted != 0 {
		t.Errorf("n2 is at status %d, and %#x is noted", seq, noted)
	}
}

func TestANodeThatWasAwayIsBelievedOnceItIsHeardAgain(t *testing.T) {
	ro := newRoster(t, 3)
	ro.Statuses.Put("p2", serving(1))
	if ro.comesAndGoes("n2", swim.Unreachable); ro.Statuses.Ready("n2", "run") {
		t.Error("what n2 said before it was away is believed")
	}
	noted := ro.noted(func() { ro.Statuses.Put("p2", serving(1)) })
	if !ro.Statuses.Ready("n2", "run") || noted&step.RunChanged == 0 {
		t.Errorf("after the same status again its run is ready: %v, and %#x is noted", ro.Statuses.Ready("n2", "run"), noted)
	}
}

// Changes of a run are noted only for the slot that it is listed under, so no other slot may rely on it.
func TestARunServesOnlyTheSlotThatHasIt(t *testing.T) {
	former := state.Slot{ID: state.SlotID{Workload: crdt.UID{1}}, Run: state.Run{Revision: "r"}}
	heir, run := state.Slot{ID: state.SlotID{Workload: crdt.UID{2}}, Run: former.Run}, former.RunID("r", "n2")
	heir.Taken = state.Taken{Run: run, As: heir.RunID("r", "n2")}
	for name, test := range map[string]struct {
		reported, has *state.Slot
		known         Heir
	}{
		"it was not handed over":        {&former, &former, Heir{}},
		"only its node knows the heir":  {&heir, &heir, Heir{}},
		"only this node knows the heir": {&former, &heir, Heir{heir.ID, "r"}},
	} {
		st := newRoster(t, 2).Statuses
		st.Reassign(run, test.known)
		st.Put("p2", &state.NodeStatus{Node: "n2", Epoch: 1, Seq: 1, Runs: []state.RunStatus{{Run: run, Slot: test.reported.ID, Revision: "r", Ready: true}}})
		for _, s := range []*state.Slot{&former, &heir} {
			if got := st.AvailableOn(s, "n2"); got != (s == test.has) {
				t.Errorf("%s: it serves slot %s: %v", name, s.ID, got)
			}
		}
	}
}

func TestAudit(t *testing.T) {
	for want, fault := range map[string]func(*Roster){
		"":                  func(*Roster) {},
		"those who count":   func(ro *Roster) { delete(ro.counted.peers, "p2") },
		"runs of all nodes": func(ro *Roster) { clear(ro.Statuses.bySlot) },
	} {
		ro, found := newRoster(t, 3), ""
		ro.Statuses.Put("p2", serving(1))
		fault(ro)
		ro.Audit(func(format string, args ...any) { found += fmt.Sprintf(format, args...) })
		if !strings.HasPrefix(found, want) || want == "" && found != "" {
			t.Errorf("the audit finds %q, want %q", found, want)
		}
	}
}
