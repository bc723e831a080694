package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/node/internal/lib/pulse"
	"holon/node/internal/shell/datadir"
	"holon/node/internal/shell/host"
	"holon/runtime"
)

// replacedShown is how long a node's status says that one of its processes was replaced.
const replacedShown = 10 * time.Minute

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

	cfg      Config
	replaced atomic.Pointer[time.Time]
}

// New returns a Watch that judges nothing until it runs.
func New(cfg Config) *Watch {
	return &Watch{cfg: cfg, Data: Disk{dir: cfg.DataDir, file: datadir.IdentityFile}, Images: Disk{dir: cfg.ImagesDir}}
}

// Replaced tells the cluster that a process has died, or has hung and was ended. cause is how its connection ended.
func (w *Watch) Replaced(process string, cause error) {
	what := "ended unexpectedly"
	if errors.Is(cause, pulse.ErrHung) {
		what = "hung, and was ended"
	}
	w.replaced.Store(new(time.Now()))
	w.cfg.Troubles([]state.Trouble{{Reason: "ProcessReplaced", Text: "Its " + process + " process " + what}})
}

// Run reports each change of the verdict until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	var probes sync.WaitGroup
	defer probes.Wait()
	probes.Go(func() { w.Data.probe(ctx) })
	probes.Go(func() { w.Images.probe(ctx) })
	var told core.Health
	for host.Sleep(ctx, tick) {
		if now := w.judge(); !reflect.DeepEqual(now, told) {
			told = now
			w.cfg.Changed(ctx, now)
		}
		if at := w.replaced.Load(); at != nil && time.Since(*at) > replacedShown && w.replaced.CompareAndSwap(at, nil) {
			w.cfg.Troubles(nil)
		}
	}
}

func (w *Watch) judge() (h core.Health) {
	var dataSlow, imagesSlow bool
	dataSlow, h.Disk = w.Data.judge()
	imagesSlow, h.Volumes = w.Images.judge()
	if dataSlow || imagesSlow { // the others may only be waiting for the disk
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
	if waited >= blindTicks {
		h.Exited = w.cfg.Exited()
	}
	return h
}
