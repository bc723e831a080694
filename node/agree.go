package node

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"holon/crdt/state"
	"holon/node/api"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/object"
)

// What a client is told of a write that has had less agreement than it may expect.
const (
	unrefereed = "the node that decides who writes this object did not answer, so this node has written it alone: a client of " +
		"another node may have succeeded too; see 'holon conflicts'"
	notExclusive = "this Lease is no lock: in a partition each side grants it. With three members or more, the annotation " +
		"holon.dev/lease=majority on the Lease or its namespace makes it one"
)

// agreer serves the requests that ask other nodes first.
type agreer struct {
	cache *cache.Cache
	ask   func(context.Context, core.Op) (core.Ack, error)
}

// ReadLease implements api.Agreer.
func (a agreer) ReadLease(ctx context.Context, k cache.Key) (cache.Object, bool, error) {
	ack, err := a.ask(ctx, core.ReadLease{Key: state.MakeKey(k.Resource, k.Namespace, k.Name)})
	switch {
	case err != nil || ack.Agreement != core.Voted:
		return cache.Object{}, false, object.APIError(err)
	case ack.Lease == nil:
		return cache.Object{}, true, holonv1.ErrNotFound
	}
	o, err := a.answer(ctx, &ack)
	return o, true, err
}

// answer is votedLease, once no deleted Lease of the same name hides it. One that arrived by gossip during the request may be
// older or newer than the voters' answer, and only a read that begins after it can tell and remove it.
func (a agreer) answer(ctx context.Context, ack *core.Ack) (cache.Object, error) {
	if shown, ok := a.cache.Get(object.APIKey(ack.Key)); ok && cache.UIDOf(shown.Value()) != ack.UID.String() {
		_, _ = a.ask(ctx, core.ReadLease{Key: ack.Key}) // if it fails the answer is still right, and a write with its version conflicts
	}
	return votedLease(a.cache, ack)
}

// CatchUp implements api.Agreer.
func (a agreer) CatchUp(ctx context.Context) error {
	_, err := a.ask(ctx, core.CatchUp{})
	return err
}

// votedLease is the Lease that the voters have answered with. The cache may already show the next one, and a client that got
// that resourceVersion with its own Lease would overwrite the next holder.
func votedLease(c *cache.Cache, ack *core.Ack) (cache.Object, error) {
	stored, err := state.Build(ack.Lease.Fields)
	if err != nil {
		return cache.Object{}, err
	}
	key, value := object.APIKey(ack.Key), state.Builtin().Of(ack.Key).WithMeta(ack.Key, ack.UID.String(), stored)
	if shown, ok := c.Get(key); ok && reflect.DeepEqual(shown.Value(), value) {
		return shown.Decoded(), nil
	}
	return cache.Object{Key: key, RV: api.StaleRV, Source: cache.Decoded(value)}, nil
}

// warnOf tells the client of a write what it cannot rely on.
func warnOf(m *holonv1.Mutation, op *core.Mutate, agreement core.Agreement) {
	if m.Warn == nil || agreement == core.Voted {
		return
	}
	if agreement == core.Unrefereed {
		m.Warn(unrefereed)
	}
	if op.Create && m.Resource == state.Leases {
		m.Warn(notExclusive)
	}
}

// catchUpOnce fetches what was written while this node was down. Its writers were promised that every node shows it.
func (n *Node) catchUpOnce(ctx context.Context) {
	defer close(n.caught)
	_, _ = n.ask(ctx, core.ReadLease{}) // of nothing: after any answer the cache shows which defaults are adopted
	if n.receipts.AsksAll() {
		_, _ = n.ask(ctx, core.CatchUp{}) // without an answer it serves what it has, as on a side of a split
	}
}

// CaughtUp implements api.Starter.
func (b *backend) CaughtUp() <-chan struct{} { return b.caught }

// Pace of what a node asks of the voters before it goes.
const (
	partingPatience = 5 * time.Second
	partingPause    = 50 * time.Millisecond
)

// insist repeats a request until it no longer fails with ErrStays, or that takes too long.
func (n *Node) insist(ctx context.Context, op core.Op) error {
	return n.insistFor(ctx, partingPatience, op)
}

func (n *Node) insistFor(ctx context.Context, patience time.Duration, op core.Op) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		if _, err := n.ask(ctx, op); !errors.Is(err, core.ErrStays) {
			return err
		}
		if host.Sleep(ctx, partingPause); ctx.Err() != nil {
			return fmt.Errorf("the voters did not answer within %v", patience)
		}
	}
}

// lengthen keeps the pods that run under leases going while this daemon is away.
func (n *Node) lengthen(ctx context.Context, own bool) {
	if err := n.insist(ctx, core.Lengthen{Own: own}); err != nil {
		n.log.Warn("pods that run at most once may be stopped while this node is away", "error", err)
	}
}
