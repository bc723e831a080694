package node

import (
	"fmt"
	"testing"

	"holon/node/core"
)

func TestAnObjectThatIsMadeAgainHasItsOwnEvents(t *testing.T) {
	var here, there ring
	happens := func(r *ring, node string, uid any) {
		r.add(0, node, core.Fact{Reason: "Scaled"}, map[string]any{"name": "web", "uid": uid})
	}
	for _, uid := range []any{nil, "a", "b", "b"} {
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
