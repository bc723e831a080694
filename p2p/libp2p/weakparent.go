package libp2p

import (
	"context"
	goruntime "runtime"
	"weak"
)

// weakParent is a context that cancels those derived from it, but does not keep them alive. GossipSub (v0.19.0) derives one for
// each connection and never cancels it, so an ordinary parent would grow for as long as links come and go.
type weakParent struct{ context.Context }

// Value hides the embedded context, with which the context package would otherwise register children directly.
func (weakParent) Value(any) any { return nil }

// AfterFunc is how a child registers. The child keeps stop, and only stop keeps cancel.
func (p weakParent) AfterFunc(cancel func()) (stop func() bool) {
	held := weak.Make(&cancel)
	unregister := context.AfterFunc(p.Context, func() {
		if cancel := held.Value(); cancel != nil {
			(*cancel)()
		}
	})
	goruntime.AddCleanup(&cancel, func(unregister func() bool) { unregister() }, unregister)
	return func() bool {
		defer goruntime.KeepAlive(&cancel)
		return unregister()
	}
}
