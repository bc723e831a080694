package volume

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

// BinderConfig is what a Binder needs of its node.
type BinderConfig struct {
	Ask     func(context.Context, core.Op) (core.Ack, error)
	Observe func(context.Context) // tells the core which volumes there are now
}

// A Binder gives a claim other data, which is complete on this node: an import, a restored backup, or the volume of a
// deleted claim. The claim's pods start again on that data, and the volume that it had stays as an unused one.
// It binds one claim at a time.
type Binder struct {
	cfg  BinderConfig
	turn chan struct{}
}

// NewBinder returns a Binder.
func NewBinder(cfg BinderConfig) *Binder { return &Binder{cfg, make(chan struct{}, 1)} }

// BindRequest names a claim, and says for its Event what the data is.
type BindRequest struct {
	Claim  state.Key
	UID    crdt.UID // zero: whichever claim has that name
	Reason string   // such as VolumeImported
	Why    string   // completes "its data is now ..."
	// Converts names the claim's own data, if the new data is a copy of that for the other kind of volume.
	Converts state.Binding
}

// BindResult says which volume a claim has got.
type BindResult struct {
	Volume   string
	Replaced string // NODE/VOLUME; empty if the claim had no data
}

// Check fails as Bind would now, with api.ErrNotFound or api.ErrStays. Call it before you fetch the data.
func (b *Binder) Check(ctx context.Context, claim state.Key) error {
	_, err := b.cfg.Ask(ctx, core.CheckRebind{Claim: claim})
	return object.EvictionError(err)
}

// Bind calls rename, which must durably give the data that name in the node's VolumeStore, and binds the claim to it.
// Once rename has succeeded, the claim gets the volume even if this daemon is killed.
func (b *Binder) Bind(ctx context.Context, r BindRequest, rename func(volume string) error) (BindResult, error) {
	select {
	case b.turn <- struct{}{}:
		defer func() { <-b.turn }()
	case <-ctx.Done():
		return BindResult{}, ctx.Err()
	}
	// A client that goes away now must not leave the core waiting for the second half.
	before, cancel := context.WithTimeout(context.WithoutCancel(ctx), bindTimeout)
	defer cancel()
	which := core.Rebinding{Claim: r.Claim, UID: r.UID, Converts: r.Converts}
	begun, err := b.cfg.Ask(before, core.BeginRebind(which))
	if err != nil {
		return BindResult{}, object.EvictionError(err)
	}
	result := BindResult{Volume: begun.Binding.Volume}
	failed := rename(result.Volume)
	ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), bindTimeout)
	defer cancel()
	b.cfg.Observe(ctx)
	ended, err := b.cfg.Ask(ctx, core.EndRebind{Rebinding: which, Reason: r.Reason, What: r.Why})
	if err := cmp.Or(failed, object.EvictionError(err)); err != nil {
		return BindResult{}, err
	}
	if was := ended.Binding; was.Node != "" {
		result.Replaced = was.Node + "/" + was.Volume
	}
	return result, nil
}
