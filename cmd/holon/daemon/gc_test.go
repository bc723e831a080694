package daemon

import (
	"context"
	goruntime "runtime"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// TestRoomForGarbage: the percentage gives the room that is wanted, but where less
// lives than a fourth of it, and a quiet node is never given more than a busy one.
func TestRoomForGarbage(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		live, roots := rapid.Uint64Max(64<<30).Draw(t, "live"), rapid.Uint64Max(64<<20).Draw(t, "roots")
		quiet, busy := gcPercent(live, roots, false), gcPercent(live, roots, true)
		if quiet > busy || quiet < 0 || busy > maxGCPercent {
			t.Fatalf("GOGC is %d, and %d if busy", quiet, busy)
		}
		counted := live + roots
		for percent, room := range map[int]uint64{quiet: heapGrowth(live, false), busy: heapGrowth(live, true)} {
			given := counted * uint64(percent) / 100
			if given > room || percent < maxGCPercent && room-given > counted/100+1 {
				t.Fatalf("GOGC %d gives %d of %d bytes above %d", percent, given, room, counted)
			}
		}
	})
}

func TestForcedCollectionsAreNoLoad(t *testing.T) {
	var load gcLoad
	now := time.Unix(1, 0)
	for range 3 {
		load.collected(now)
	}
	if load.tick() || !load.busy {
		t.Fatalf("after a burst of collections: %+v", load)
	}
	forced := 0
	for range 4 * idleCollections {
		now = now.Add(idleAfter)
		load.collected(now.Add(-busyWithin / 2))
		if load.tick() {
			forced++
			load.collected(now)
		}
		if load.busy {
			t.Fatalf("busy again after %d forced collections", forced)
		}
	}
	if forced != idleCollections {
		t.Errorf("%d collections were forced, want %d", forced, idleCollections)
	}
}

func TestOnlyAQuietNodeGivesBackItsFreePages(t *testing.T) {
	const periods = 3
	for collectionsPerTick, want := range map[int]int{0: periods, 1: periods, 10: 0} {
		var load gcLoad
		now, forced := time.Unix(1, 0), 0
		for range periods * releaseEvery / idleAfter {
			for range collectionsPerTick {
				now = now.Add(idleAfter / time.Duration(collectionsPerTick))
				load.collected(now)
			}
			if load.tick() {
				forced++
			}
		}
		if forced != want {
			t.Errorf("with %d collections per tick, %d were forced, want %d", collectionsPerTick, forced, want)
		}
	}
}

func TestEachCollectionIsTold(t *testing.T) {
	ctx, end := context.WithCancel(t.Context())
	collected := make(chan struct{}, 1)
	notifyGC(ctx, collected)
	for range 3 {
		goruntime.GC()
		<-collected
	}
	end()
}
