package worker

import (
	"context"
	"sync/atomic"
	"time"

	"holon/node/core"
	"holon/node/internal/host"
)

// looks takes observations one at a time, so that a later one is never older. All who wait meanwhile
// share the next one: each lists all pods, and orders end in bursts.
type looks struct {
	turn  chan struct{} // held through a look; a lock would stop the virtual time of tests
	begun atomic.Uint64
	good  uint64 // the number of the last one that succeeded
}

func newLooks() *looks { return &looks{turn: make(chan struct{}, 1)} }

// take returns after a look that began after the call. It makes one itself unless another caller's has succeeded.
func (l *looks) take(look func() bool) {
	before := l.begun.Load()
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	if l.good > before {
		return
	}
	if number := l.begun.Add(1); look() {
		l.good = number
	}
}

// observe tells the core what the runtime has, as of now or later.
func (w *Worker) observe(ctx context.Context) {
	w.looks.take(func() bool { return w.lookAtPods(ctx) })
}

func (w *Worker) lookAtPods(ctx context.Context) (told bool) {
	list, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	pods, err := w.cfg.Traffic.ListPods(list)
	if err != nil {
		w.cfg.Host.Poke() // Info says why, and the node's conditions with it
		return false
	}
	volumes, err := w.cfg.Volumes.List(list)
	if err != nil {
		w.cfg.Log.Warn("cannot list the volumes of this node", "error", err)
		volumes = nil // not asked, as it were
	} else if volumes == nil {
		volumes = []string{}
	}
	w.cfg.Meter.Notice(pods)
	return w.cfg.Tell(ctx, core.Observed{Pods: pods, Volumes: volumes})
}

// Run looks at the runtime when it hints at a change, and now and then.
func (w *Worker) Run(ctx context.Context) {
	tick := time.NewTicker(podsEvery)
	defer tick.Stop()
	for {
		w.observe(ctx)
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-w.cfg.Runtime.Changes():
		}
		if !host.Sleep(ctx, podsSettle) { // several changes come together
			return
		}
	}
}
