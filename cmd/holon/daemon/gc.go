package daemon

import (
	"context"
	"os"
	goruntime "runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// Go lets a heap grow to twice of what lives in it before it collects. That is
// half of the memory of a node with many records, and a collection for each few
// megabytes in a node with few: a quarter of its processor time under load. So the
// room above what lives is a figure here, by what a node does, and not a share.
const (
	growthIdle = 8 << 20  // or a sixteenth of what lives
	growthBusy = 32 << 20 // or half
	// busyWithin is how soon one collection follows another in a busy node, and
	// idleAfter how long a quiet one goes without a second.
	busyWithin = time.Second
	idleAfter  = 5 * time.Second
	// idleCollections is how often a node collects that has become quiet: what a sync.Pool
	// holds outlives one collection, and what was written meanwhile needs another one.
	idleCollections = 3
	// releaseEvery is how often a quiet node gives back its free pages. The runtime keeps those that lie among used ones,
	// so that RSS would creep up by the whole room, and depend on when the node was last busy.
	releaseEvery = 2 * time.Minute
	// maxGCPercent bounds GOGC: what is set after one collection must not be absurd
	// when more lives at the next.
	maxGCPercent = 400
)

// heapGrowth is how much may be allocated between collections.
func heapGrowth(live uint64, busy bool) uint64 {
	if busy {
		return max(growthBusy, live/2)
	}
	return max(growthIdle, live/16)
}

// gcPercent is the GOGC that gives the room: the runtime counts it from what
// lives and from the roots (stacks and globals).
func gcPercent(live, roots uint64, busy bool) int {
	return int(min(heapGrowth(live, busy)*100/max(live+roots, 1), maxGCPercent))
}

// gcLoad tells from the pace of collections whether a node is busy.
type gcLoad struct {
	busy  bool
	last  time.Time     // of the last collection
	since int           // collections since the last tick
	owed  int           // collections still to force since the load ended
	kept  time.Duration // since the last forced one
}

func (l *gcLoad) collected(now time.Time) {
	l.busy = l.busy || now.Sub(l.last) < busyWithin
	l.last = now
	l.since++
}

// tick is called every idleAfter, and reports whether to force a collection.
func (l *gcLoad) tick() bool {
	if l.busy && l.since <= 1 {
		l.busy, l.owed = false, idleCollections
	}
	l.since = 0
	l.kept += idleAfter
	if l.busy || l.owed == 0 && l.kept < releaseEvery {
		return false
	}
	l.owed, l.kept = max(l.owed-1, 0), 0
	l.last = time.Time{} // however soon a forced one follows the last, that is no load
	return true
}

// tuneGC keeps the collector's pace until ctx ends, unless the user has set
// GOGC or GOMEMLIMIT.
//
// A node under load gets more room, and gives it back when the load ends.
func tuneGC(ctx context.Context) {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	collected := make(chan struct{}, 1)
	notifyGC(ctx, collected)
	tick := time.NewTicker(idleAfter)
	defer tick.Stop()
	var load gcLoad
	percent := 100
	for {
		select {
		case <-collected:
			load.collected(time.Now())
		case <-tick.C:
			if load.tick() {
				debug.FreeOSMemory() // a quiet node may not collect for minutes
			}
		case <-ctx.Done():
			return
		}
		live, roots := liveHeap()
		if next := gcPercent(live, roots, load.busy); next != percent {
			percent = next
			debug.SetGCPercent(next)
		}
	}
}

// gcSentinel has a pointer, so that it is not allocated together with others.
type gcSentinel struct{ _ *byte }

// notifyGC tells of each collection until ctx ends: the finalizer of what
// nobody holds runs after each.
func notifyGC(ctx context.Context, collected chan<- struct{}) {
	goruntime.SetFinalizer(new(gcSentinel), func(*gcSentinel) {
		if ctx.Err() != nil {
			return
		}
		select {
		case collected <- struct{}{}:
		default:
		}
		notifyGC(ctx, collected)
	})
}

// liveHeap is what the last collection found alive, and what it began from.
func liveHeap() (live, roots uint64) {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/scan/globals:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64(), sample[1].Value.Uint64() + sample[2].Value.Uint64()
}
