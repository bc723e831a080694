package explain

import (
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
)

func TestClockThatIsOffIsSaid(t *testing.T) {
	if said := clockOff(&core.View{}); said != nil {
		t.Errorf("said %q of a clock that is right", said)
	}
	for off, want := range map[time.Duration]string{-56 * time.Hour: "56h0m0s behind those", 90 * time.Second: "1m30s ahead of those"} {
		if said := strings.Join(clockOff(&core.View{ClockOff: off}), " "); !strings.Contains(said, want) {
			t.Errorf("said %q, want %q", said, want)
		}
	}
}

func TestWhoLacksSomethingIsNamed(t *testing.T) {
	status := func(pressure bool) *state.NodeStatus {
		return &state.NodeStatus{Conditions: []state.Condition{{Type: "DiskPressure", True: pressure, Message: "it is full"}, {Type: "Ready", True: true}}}
	}
	v := &core.View{Members: []core.MemberView{
		{Name: "n1", State: "alive", Status: status(false)}, {Name: "n2", State: "alive", Status: status(true)},
		{Name: "n3", State: "unreachable", Status: status(true)}, {Name: "n4", State: "alive"},
		{Name: "n5", State: "alive", Status: &state.NodeStatus{Conditions: []state.Condition{{Type: "Ready", Reason: state.RuntimeUnavailable, Message: "no socket"}}}},
	}}
	if said := pressed(v); !slices.Equal(said, []string{"n2 reports DiskPressure: it is full", "n5 is waiting for its container runtime: no socket"}) {
		t.Errorf("said %q", said)
	}
}

func TestWhoComesAndGoesIsNamedUntilTheEnd(t *testing.T) {
	v := &core.View{Members: []core.MemberView{
		{Name: "n1", State: "alive"},
		{Name: "n2", State: "alive", Unsteady: 5 * time.Minute},
		{Name: "n3", State: "unreachable", Unsteady: 3 * time.Minute},
		{Name: "n4", State: "left", Unsteady: 5 * time.Minute},
	}}
	want := []string{"n2 keeps disconnecting and is the last choice for new pods for 2m0s"}
	if said := unsteady(v, 3*time.Minute); !slices.Equal(said, want) {
		t.Errorf("said %q, want %q", said, want)
	}
}

// What nobody will ask for is said to the operator, once per node.
func TestStrayCopiesAreSaid(t *testing.T) {
	v := &core.View{Strays: []core.StrayCopy{{Node: "n1", UID: crdt.UID{1}}, {Node: "n1", UID: crdt.UID{2}}, {Node: "n3", UID: crdt.UID{3}}}}
	said := strayCopies(v)
	if len(said) != 2 || !strings.HasPrefix(said[0], "n1 has ") || !strings.Contains(said[0], ": 2 in snapshots/ ") || !strings.Contains(said[0], " 01000000-0000-0000-0000-000000000000.snap") || !strings.HasPrefix(said[1], "n3 has ") {
		t.Errorf("%q", said)
	}
}
