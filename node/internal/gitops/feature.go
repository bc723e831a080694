package gitops

import (
	"context"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/internal/security/keys"
	"holon/node/internal/shell/feature"
)

// checkoutsDir has the checkouts of followed repositories. Every start empties it.
const checkoutsDir = "git"

// Files names what the feature keeps in the data directory.
var Files = []string{checkoutsDir}

// Needs is what the feature needs beyond feature.Node.
type Needs struct {
	Socket    string // of the node's API
	Keys      *keys.Keeper
	Conflicts func(state.Key) []state.Conflict
	Settle    func(ctx context.Context, k cache.Key, field string, loser int) error
	Gather    func(context.Context, []holonv1.GitWorkload) error // gets their images
}

// Build returns no parts, since nothing else in a node calls them.
func Build(n *feature.Node, needs Needs) feature.Feature {
	c := New(Config{
		Node: n.Name, DataDir: n.DataDir, Socket: needs.Socket, Log: n.Log, Now: n.Now, View: n.View, Cache: n.Cache,
		Open: needs.Keys.Open, Mutate: n.Mutate, Conflicts: needs.Conflicts, Settle: needs.Settle, Record: n.Record,
		Allows: n.NewAccess().Allows, Gather: needs.Gather,
	})
	return feature.Feature{Loops: []feature.Loop{c.Run}}
}
