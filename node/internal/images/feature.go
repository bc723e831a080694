package images

import (
	"slices"

	"holon/crdt/state"
	"holon/node/internal/kube/route/released"
	"holon/node/internal/security/keys"
	"holon/node/internal/shell/feature"
	"holon/node/internal/shell/host"
	"holon/runtime"
)

const (
	transferDir = "images"      // has archives of images while they are transferred
	booksFile   = "images.json" // says which images holon brought, and in which order they were last used
)

// Files names what the feature keeps in the data directory.
var Files = []string{transferDir, booksFile}

// Needs is what the feature needs beyond feature.Node.
type Needs struct {
	Arch string
	Host *host.Monitor
	Keys *keys.Keeper // opens pull secrets
}

// Parts get images for this node, and serve `holon image`.
type Parts struct {
	feature.Feature
	*Fetcher
}

// Build makes the parts.
func Build(n *feature.Node, needs Needs) *Parts {
	held, _ := n.Runtime.(runtime.Images)
	f := New(Config{
		Node: n.Name, Arch: needs.Arch, DataDir: n.DataDir, DiskFree: n.DiskFree, Images: held, Log: n.Log, View: n.View, Cache: n.Cache,
		Peers: n.Peers, OpenValue: needs.Keys.OpenValue, Record: n.Record, Offer: n.Offer, Go: n.Go,
		Troubles: func(list []state.Trouble) { needs.Host.SetTroubles("images", list) },
	})
	routes := slices.Concat(released.Images(f), released.ImageFinding(f), released.ImageRemoval(f))
	return &Parts{feature.Feature{Routes: routes, Loops: []feature.Loop{f.Run}}, f}
}
