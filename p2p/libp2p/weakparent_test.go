package libp2p

import (
	"context"
	goruntime "runtime"
	"strings"
	"testing"

	"holon/p2p/p2ptest"
	"holon/testnet/testenv"
)

func TestAWeakParentCancelsTheChildrenInUse(t *testing.T) {
	parent, stop := context.WithCancel(t.Context())
	child, cancel := context.WithCancel(weakParent{parent})
	defer cancel()
	goruntime.GC()
	goruntime.GC()
	if child.Err() != nil {
		t.Fatal("a collection cancelled the child")
	}
	stop()
	testenv.Within(t, p2ptest.AwaitMax, "the end of the child", func() error { return testenv.Unless(child.Err() != nil) })
}

// liveContextsOf counts the objects in use that a function has allocated through context.WithCancel.
func liveContextsOf(function string) (live int64) {
	goruntime.GC()
	size, _ := goruntime.MemProfile(nil, false)
	records := make([]goruntime.MemProfileRecord, 2*size)
	size, _ = goruntime.MemProfile(records, false)
	for _, r := range records[:size] {
		frames := goruntime.CallersFrames(r.Stack())
		for previous, more := "", true; more; {
			var f goruntime.Frame
			if f, more = frames.Next(); previous == "context.WithCancel" && strings.HasSuffix(f.Function, function) {
				live += r.InUseObjects()
			}
			previous = f.Function
		}
	}
	return live
}

func TestGossipKeepsNothingOfFormerConnections(t *testing.T) {
	defer func(rate int) { goruntime.MemProfileRate = rate }(goruntime.MemProfileRate)
	goruntime.MemProfileRate = 1
	const connects = "(*PubSub).handleNewPeer"
	before := liveContextsOf(connects)
	fs := startMany(t, 2, nil)
	introduce(t, fs...)
	testenv.Within(t, p2ptest.AwaitMax, "the contexts of a connection", func() error {
		return testenv.Unless(liveContextsOf(connects) > before, liveContextsOf(connects), before)
	})
	cut(fs[:1], fs[1:])
	testenv.Within(t, p2ptest.AwaitMax, "the end of its contexts", func() error {
		return testenv.Unless(liveContextsOf(connects) <= before, liveContextsOf(connects), before)
	})
}
