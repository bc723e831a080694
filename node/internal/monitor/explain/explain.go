// Package explain answers `holon status`, `holon why` and `holon conflicts`, and feeds the console's view. It reads
// the core's view and explanations, the cache, and the other parts. It changes nothing but the troubles in the node's status.
package explain

import (
	"net/netip"
	"sync"
	"sync/atomic"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/internal/kube/defaults"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/peers"
	"holon/node/internal/traffic"
	"holon/node/internal/traffic/ingresses"
	"holon/p2p"
)

// Config is what an Explainer needs of its node.
type Config struct {
	Node, Cluster string
	Peer          p2p.PeerID
	PodRange      netip.Prefix
	Now           func() core.Instant
	View          func() *core.View
	Cache         *cache.Cache
	DiskError     func() string // why the store takes no writes; empty: it does
	Peers         *peers.Peers
	Host          *host.Monitor
	Traffic       *traffic.Carrier
	Ingresses     *ingresses.Controller
	Fleet         func() *state.Fleet
}

// Explainer answers questions about the cluster as this node sees it. The committer keeps it up to date through the
// Note methods. It implements api.Viewer.
type Explainer struct {
	cfg       Config
	reasons   sync.Map // state.Key -> the newest core.Explanation of a workload
	conflicts sync.Map // state.Key -> []state.Conflict that nobody has settled
	adviser   defaults.Adviser
	problems  problemMemo
	troubles  ownTroubles

	// For those who follow the view.
	feed                           view.Feed
	signal                         view.Signal
	history                        view.History
	edits                          view.Edits
	reasonChanges, conflictChanges atomic.Uint64
}

// New returns an Explainer that tells other nodes whom this one reaches.
func New(cfg Config) *Explainer {
	x := &Explainer{cfg: cfg}
	x.feed.Node, x.feed.Sections = cfg.Node, x.sections()
	x.reachCall().Serve(cfg.Peers)
	return x
}

// Forget drops the explanation of a workload that was deleted.
func (x *Explainer) Forget(workload state.Key) { x.reasons.Delete(workload) }

// NoteMembers records the members' states in a new view, which may be nil. Call it before the pods of a batch are
// shown, because those say when their node was last heard.
func (x *Explainer) NoteMembers(v *core.View) {
	if v == nil {
		return
	}
	x.noteTroubles(v)
	now := wallClock()
	x.problems.healths.Note(now, v)
	for i := range v.Members {
		x.history.NoteMember(now, v.Members[i].Name, v.Members[i].State)
	}
}
