package events

import (
	"fmt"
	"testing"

	"holon/node/core"
)

func TestAnObjectThatIsMadeAgainHasItsOwnEvents(t *testing.T) {
	var here, there ring
	happens := func(r *ring, node, uid string) {
		r.add(0, node, core.Fact{Reason: "Scaled"}, reference{name: "web", uid: uid})
	}
	for _, uid := range []string{"", "a", "b", "b"} {
		happens(&here, "n1", uid)
	}
	happens(&there, "n2", "c")
	got := ""
	for _, e := range mergeEvents(append(here.list(0, ""), there.list(0, "")...)) {
		got += fmt.Sprint(e["involvedObject"].(map[string]any)["uid"], e["count"], " ")
	}
	if want := "a2 b2 c1 "; got != want {
		t.Errorf("the Events are %q, want %q", got, want)
	}
}

func TestTheRingKeepsTheNewestEvents(t *testing.T) {
	var r ring
	for i := range 2 * ringMax {
		r.add(0, "n1", core.Fact{Reason: "Started", Message: fmt.Sprint(i)}, reference{name: "web"})
	}
	got := r.list(0, "")
	if len(got) != ringMax || got[0]["message"] != fmt.Sprint(ringMax) || eventKey(got[0]).Name != fmt.Sprint("web.n1.", ringMax+1) {
		t.Fatalf("%d Events are kept, from %v on", len(got), got[0])
	}
}
