package host

import (
	"slices"
	"testing"

	"holon/crdt/state"
	"holon/node/core"
)

func TestNoSourceOfTroublesHidesAnother(t *testing.T) {
	m := NewMonitor(MonitorConfig{})
	m.SetTroubles("a", slices.Repeat([]state.Trouble{{Reason: "Many"}}, 2*state.TroublesMax))
	m.SetTroubles("b", []state.Trouble{{Reason: "One", Text: "\xff"}})
	got := m.Current().Troubles
	if len(got) != state.TroublesMax || got[1].Reason != "One" {
		t.Fatalf("it reports %+v", got)
	}
	if _, err := state.DecodeStatus((&state.NodeStatus{Node: "n1", Troubles: got}).Encode()); err != nil {
		t.Error(err)
	}
	<-m.again
	if m.SetTroubles("b", []state.Trouble{{Reason: "One", Text: "\xff"}}); len(m.again) > 0 {
		t.Error("the same troubles are reported again")
	}
}

func TestTheWarningOfAFullDiskDoesNotFlap(t *testing.T) {
	m := NewMonitor(MonitorConfig{})
	for _, step := range []struct {
		freeMiB int64
		want    int
	}{{2100, 0}, {2000, 1}, {2100, 1}, {3000, 0}} {
		m.noteSpace(core.Spare{Volumes: core.Gauge{Free: step.freeMiB << 20, Total: 100 << 30}})
		if got := m.Current().Troubles; len(got) != step.want {
			t.Errorf("with %d MiB free it reports %+v", step.freeMiB, got)
		}
	}
}
