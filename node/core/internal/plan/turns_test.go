package plan

import (
	"slices"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/step"
	"holon/scheduler"
)

func TestStandbysWaitLongerForManyWrites(t *testing.T) {
	for writes, delays := range map[int]int{1: 1, actionsPerDelay - 1: 1, 300: 7, state.ReplicasMax: DelaysMax} {
		n, uid := parttest.New(t, 2), crdt.UID{}
		for scheduler.Rank(uid, n.Names, n.Env.Node) != 1 {
			uid[0]++
		}
		pl := New(n.Cluster, nil, nil, Config{RankDelay: parttest.RankDelay})
		pl.booking.live = n.Names
		pl.perform(uid, slices.Repeat([]step.Action{removeRival{}}, writes))
		if got, want := pl.unwritten[uid].turn-n.Env.Now, time.Duration(delays)*parttest.RankDelay; got != want {
			t.Errorf("the first standby waits %v for %d writes, want %v", got, writes, want)
		}
	}
}
