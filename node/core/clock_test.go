package core

import (
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core/clock"
)

func wallOf(text string) int64 {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		panic(err)
	}
	return t.UnixMilli()
}

// TestThePublishedViewTellsTime: once somebody has set the clock, too, though nothing else
// has changed. A clock that was never set is none.
func TestThePublishedViewTellsTime(t *testing.T) {
	x := newCrowd(t, 1, state.Resources{CPU: 1000, Memory: 1 << 30, Pods: 10})
	for _, wall := range []int64{clock.First, 5000, clock.First + 1e10, 0} {
		told := wall >= clock.First
		x.now += time.Minute
		host := x.env.Host
		host.Wall = wall
		v := x.Step(x.now, HostChanged{Host: host}).View
		if v == nil {
			t.Fatalf("a clock that says %d ms is not published", wall)
		}
		x.now += time.Minute
		if is, ok := v.ClusterTime(x.now); ok != told || ok && is.UnixMilli() != wall+time.Minute.Milliseconds() {
			t.Errorf("a minute after the clock said %d ms the time is %v, %v", wall, is, ok)
		}
	}
}
