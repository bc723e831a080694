package node

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/node/core"
)

// Nothing runs here only once the runtime has said so: until then what is waited for is its answer.
func TestWaitForRuns(t *testing.T) {
	views := []*core.View{{Blind: true}, {Runs: 2}, {}}
	now := core.Instant(0)
	n := &Node{cfg: Config{Clock: func() core.Instant { return now }}}
	n.view.Store(views[0])
	var said []string
	next := func(words string) {
		said = append(said, words)
		n.view.Store(views[len(said)])
	}
	if err := n.waitForRuns(context.Background(), time.Hour, "stopping pods", allRuns, next); err != nil {
		t.Fatal(err)
	}
	if want := []string{"stopping pods: waiting for the container runtime to answer", "stopping pods: 2 left"}; !slices.Equal(said, want) {
		t.Errorf("it said %q, want %q", said, want)
	}
	for _, c := range []struct {
		view *core.View
		want string
	}{
		{&core.View{Blind: true}, "has not responded"},
		{&core.View{Runs: 2}, "2 pods did not stop"},
	} {
		n.view.Store(c.view)
		late := func(string) { now += time.Hour }
		if err := n.waitForRuns(context.Background(), time.Hour, "stopping pods", allRuns, late); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v, want %q", c.view, err, c.want)
		}
	}
}
