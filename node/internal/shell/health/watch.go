package health

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"sync"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/node/internal/shell/datadir"
	"holon/node/internal/shell/host"
	"holon/runtime"
)

// Config is what a Watch needs of its node. None of the functions may wait for a disk.
type Config struct {
	// DataDir and ImagesDir are probed, unless they are empty.
	DataDir, ImagesDir string
	Exited             func() []runtime.RunID // see runtime.Suspender
	Changed            func(context.Context, core.Health)
	Troubles           func([]state.Trouble)
}

// Watch has the parts of one node.
type Watch struct {
	Data, Images         Disk
	DiskProcess, Runtime Part

	cfg Config
	notices
}

// New returns a Watch that judges nothing until it runs.
func New(cfg Config) *Watch {
	return &Watch{
		cfg: cfg, notices: notices{scores: map[string]int{}},
		Data: Disk{dir: cfg.DataDir, file: datadir.IdentityFile}, Images: Disk{dir: cfg.ImagesDir},
	}
}

// Run reports each change of the verdict until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	var probes sync.WaitGroup
	defer probes.Wait()
	probes.Go(func() { w.Data.probe(ctx) })
	probes.Go(func() { w.Images.probe(ctx) })
	var told core.Health
	for slept := time.Now(); host.Sleep(ctx, tick); slept = time.Now() {
		if time.Since(slept) >= stallTicks*tick {
			w.Stalled("daemon")
		}
		if now := w.judge(); !reflect.DeepEqual(now, told) {
			told = now
			w.cfg.Changed(ctx, now)
		}
		w.cfg.Troubles(w.troubles())
	}
}

func (w *Watch) judge() (h core.Health) {
	var forData, forImages int
	forData, h.Disk = w.Data.judge()
	forImages, h.Volumes = w.Images.judge()
	if max(forData, forImages)%(2*stallTicks) == stallTicks && h.Disk+h.Volumes == "" { // a long wait counts again and again
		w.Stalled("disk")
	}
	if max(forData, forImages) >= slowTicks { // the others may only be waiting for the disk
		w.Runtime.Progress()
		w.DiskProcess.Progress()
	}
	if a, b := w.Data.counters.Load(), w.Images.counters.Load(); a != nil && b != nil && *a == *b {
		h.Volumes = cmp.Or(h.Disk, h.Volumes)
	}
	if _, hung := w.DiskProcess.judge(); hung {
		h.Volumes = cmp.Or(h.Volumes, "its disk process does not answer; see disk.log in the data directory")
	}
	waited, hung := w.Runtime.judge()
	if hung {
		h.Runtime = fmt.Sprintf("the container runtime has not listed its containers for %v", hungTicks*tick)
	}
	if waited == stallTicks {
		w.Stalled("container runtime")
	}
	if waited >= blindTicks {
		h.Exited = w.cfg.Exited()
	}
	return h
}
