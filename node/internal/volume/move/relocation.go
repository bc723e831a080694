// Package move carries out the moves of volumes that the core decides on: it sends them to other
// nodes, stages those that others send, and answers for `holon volume move`.
package move

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/internal/shell/peers"
	"holon/node/internal/volume/tree"
	"holon/runtime"
)

// Config is what a Mover needs of its node.
type Config struct {
	Node    string
	Epoch   uint64 // of this boot
	Scratch string // a directory on disk
	Log     *slog.Logger
	Store   runtime.VolumeStore
	Peers   *peers.Peers
	Cache   *cache.Cache
	View    func() *core.View
	Ask     func(context.Context, core.Op) (core.Ack, error)
	Tell    func(context.Context, core.Event) bool
	Observe func(context.Context) // tells the core which volumes are here now
	Go      func(func())          // starts a goroutine that the node waits for
}

// Mover implements api.VolumeMover.
type Mover struct {
	cfg      Config
	incoming incoming

	mu       sync.Mutex
	outgoing map[uint64]*outgoing // by move; the core bounds them
	attempts uint64               // streams opened since boot
}

// New returns a Mover that answers other nodes.
func New(cfg Config) *Mover {
	m := &Mover{cfg: cfg, outgoing: map[uint64]*outgoing{}, incoming: incoming{byName: map[string]*reception{}}}
	cfg.Peers.Handle(dataProtocol, m.receive)
	m.call().Serve(cfg.Peers)
	return m
}

// Order carries out an order of the core, and returns at once. Orders must come from one goroutine.
func (m *Mover) Order(ctx context.Context, o core.Relocation) {
	do := func() error { return m.tidy(ctx, o) }
	switch o.Kind {
	case core.ForgetMove:
		m.forget(o.Move)
		return
	case core.SendVolumes:
		out := m.begin(ctx, o.Move)
		do = func() error { return m.send(out, o) }
	}
	m.cfg.Go(func() {
		answer := core.Relocated{Order: o}
		if err := do(); err != nil {
			answer.Failure, answer.Hopeless = err.Error(), errors.Is(err, tree.ErrFull) || errors.As(err, new(refusal))
		}
		m.cfg.Tell(ctx, answer)
	})
}

// tidy carries out an order about one volume here.
func (m *Mover) tidy(ctx context.Context, o core.Relocation) error {
	defer m.cfg.Observe(ctx)
	store, staged := m.cfg.Store, core.StagedPrefix+o.Volume
	switch o.Kind {
	case core.CommitVolume:
		defer m.incoming.end(staged)()
		return store.Commit(ctx, staged, state.Unstaged(o.Volume))
	case core.UnstageVolume:
		defer m.incoming.end(staged)()
		return store.Discard(ctx, staged)
	case core.RetireVolume:
		return store.Rename(ctx, o.Volume, o.Volume+state.MovedSuffix)
	case core.RemoveRetired:
		return store.Remove(ctx, o.Volume)
	}
	return fmt.Errorf("unknown order %d", o.Kind)
}
