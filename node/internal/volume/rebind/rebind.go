// Package rebind gives a claim other data, which is complete on this node: an import, or a converted volume. The claim's pods
// start again on that data, and the volume that it had stays as an unused one.
package rebind

import (
	"cmp"
	"context"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
	"holon/node/internal/shell/object"
)

// bindTimeout bounds what a Bind does before the rename, and after it. The rename takes long if it has to fill an image.
const bindTimeout = time.Minute

// Config is what a Binder needs of its node.
type Config struct {
	Ask     func(context.Context, core.Op) (core.Ack, error)
	Observe func(context.Context) // tells the core which volumes there are now
}

// A Binder gives a claim other data, which is complete on this node: an import, a restored backup, or the volume of a
// deleted claim. The claim's pods start again on that data, and the volume that it had stays as an unused one.
// It binds one claim at a time.
type Binder struct {
	cfg  Config
	turn chan struct{}
}

// New returns a Binder.
func New(cfg Config) *Binder { return &Binder{cfg, make(chan struct{}, 1)} }

// Request names a claim, and says for its Event what the data is.
type Request struct {
	Claim  state.Key
	UID    crdt.UID // zero: whichever claim has that name
	Reason string   // such as VolumeImported
	Why    string   // completes "its data is now ..."
	// Converts names the claim's own data, if the new data is a copy of that for the other kind of volume.
	Converts state.Binding
	Repairs  bool // the copy is a repaired image instead
}

// Result says which volume a claim has got.
type Result struct {
	Volume   string
	Replaced string // NODE/VOLUME; empty if the claim had no data
}

// Check fails as Bind would now, with holonv1.ErrNotFound or holonv1.ErrStays. Call it before you fetch the data.
func (b *Binder) Check(ctx context.Context, claim state.Key) error {
	_, err := b.cfg.Ask(ctx, core.CheckRebind{Claim: claim})
	return object.EvictionError(err)
}

// Bind calls rename, which must durably give the data that name in the node's VolumeStore, and binds the claim to it.
// Once rename has succeeded, the claim gets the volume even if this daemon is killed.
func (b *Binder) Bind(ctx context.Context, r Request, rename func(volume string) error) (Result, error) {
	select {
	case b.turn <- struct{}{}:
		defer func() { <-b.turn }()
	case <-ctx.Done():
		return Result{}, ctx.Err()
	}
	// A client that goes away now must not leave the core waiting for the second half.
	before, cancel := context.WithTimeout(context.WithoutCancel(ctx), bindTimeout)
	defer cancel()
	which := core.Rebinding{Claim: r.Claim, UID: r.UID, Converts: r.Converts, Repairs: r.Repairs}
	begun, err := b.cfg.Ask(before, core.BeginRebind(which))
	if err != nil {
		return Result{}, object.EvictionError(err)
	}
	result := Result{Volume: begun.Binding.Volume}
	failed := rename(result.Volume)
	ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), bindTimeout)
	defer cancel()
	b.cfg.Observe(ctx)
	ended, err := b.cfg.Ask(ctx, core.EndRebind{Rebinding: which, Reason: r.Reason, What: r.Why})
	if err := cmp.Or(failed, object.EvictionError(err)); err != nil {
		return Result{}, err
	}
	if was := ended.Binding; was.Node != "" {
		result.Replaced = was.Node + "/" + was.Volume
	}
	return result, nil
}
