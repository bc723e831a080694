package pods

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"holon/node/core"
	"holon/node/internal/shell/host"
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

// Observe tells the core what the runtime has, as of now or later.
func (w *Worker) Observe(ctx context.Context) {
	w.looks.take(func() bool { return w.lookAtPods(ctx) })
}

func (w *Worker) lookAtPods(ctx context.Context) (told bool) {
	list, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	w.cfg.Health.Waiting("list", true)
	pods, err := w.cfg.Traffic.ListPods(list)
	w.cfg.Health.Waiting("list", err != nil)
	if err != nil {
		w.cfg.Host.Poke() // Info says why, and the node's conditions with it
		return false
	}
	staged, volumes, err := w.listVolumes(list)
	if err != nil {
		w.cfg.Log.Warn("cannot list the volumes of this node", "error", err)
		volumes = nil // not asked, as it were
	} else if volumes == nil {
		volumes = []string{}
	}
	if err := w.cfg.Shares.Sweep(list, pods); err != nil {
		w.cfg.Log.Warn("cannot unmount the NFS volumes of pods that are gone", "error", err)
	}
	w.cfg.Meter.Notice(pods)
	return w.cfg.Tell(ctx, core.Observed{Pods: pods, Volumes: volumes, Staged: staged})
}

// listVolumes lists the volumes, and those that moves have staged. The staged ones come first, so that one that is
// committed meanwhile is in both lists and never in neither.
func (w *Worker) listVolumes(ctx context.Context) (staged, volumes []string, err error) {
	all, err := w.cfg.Volumes.Staged(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, name := range all {
		if name, ofMove := strings.CutPrefix(name, core.StagedPrefix); ofMove {
			staged = append(staged, name)
		}
	}
	volumes, err = w.cfg.Volumes.List(ctx)
	return staged, volumes, err
}

// Run looks at the runtime when it hints at a change, and now and then.
func (w *Worker) Run(ctx context.Context) {
	tick := time.NewTicker(podsEvery)
	defer tick.Stop()
	for {
		w.Observe(ctx)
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
