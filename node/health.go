package node

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"

	"holon/crdt/state"
	"holon/node/core"
	diskagent "holon/node/disk/agent"
	"holon/node/internal/shell/health"
	"holon/node/internal/traffic"
	"holon/node/network"
	"holon/runtime"
)

func (n *Node) newHealth() *health.Watch {
	cfg := health.Config{Exited: n.exited, Changed: n.healthChanged, Troubles: func(list []state.Trouble) { n.host.SetTroubles("health", list) }}
	if n.cfg.ProbeDisks {
		cfg.DataDir = n.cfg.DataDir
		if n.cfg.Disks != nil {
			cfg.ImagesDir = filepath.Join(n.cfg.DataDir, diskagent.ImagesName)
		}
	}
	return health.New(cfg)
}

func (n *Node) exited() []runtime.RunID {
	if suspender, can := n.cfg.Runtime.(runtime.Suspender); can && n.host.Current().Runtime.Suspends {
		return suspender.Exited()
	}
	return nil
}

// healthChanged logs nothing, since the log may be on the disk that hangs.
func (n *Node) healthChanged(ctx context.Context, h core.Health) {
	if h.Disk == "" {
		n.disk.sick.Store(nil)
	} else {
		n.disk.sick.Store(&h.Disk)
		n.asks.failAll(fmt.Errorf("%w: %s", errNotDurable, h.Disk))
	}
	n.tell(ctx, core.HealthChanged{Health: h})
	n.host.Poke()
}

// Steps counts the steps of the core. It rises every few seconds, also while the disk hangs, unless the node itself does.
func (n *Node) Steps() uint64 { return n.steps.Load() }

// heldUpdate delays an update of the data path until the current batch is on disk. If the disk has failed, the update goes out
// at once, so that this node leads its clients to where the pods have gone, and hands its floating addresses over.
type heldUpdate struct {
	mu     sync.Mutex
	update *network.Update
}

func (h *heldUpdate) hold(u *network.Update) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.update = traffic.Merge(h.update, u)
}

func (h *heldUpdate) release(to *traffic.Carrier) {
	h.mu.Lock()
	defer h.mu.Unlock()
	to.Tell(h.update)
	h.update = nil
}
