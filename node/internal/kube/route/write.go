package route

import (
	"context"
	"sync/atomic"
)

// Write marks the context of a client's request that may store something. Only those wait for other nodes: holon's own writes never do.
type Write struct {
	// Unconfirmed is set if something was stored that no other node is known to have. The client is warned.
	Unconfirmed atomic.Bool
}

type writeKey struct{}

// WithWrite marks a context.
func WithWrite(ctx context.Context, w *Write) context.Context {
	return context.WithValue(ctx, writeKey{}, w)
}

// WriteIn is nil for a context that is not marked.
func WriteIn(ctx context.Context) *Write {
	w, _ := ctx.Value(writeKey{}).(*Write)
	return w
}
