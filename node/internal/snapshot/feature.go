package snapshot

import (
	"holon/node/internal/kube/route/released"
	"holon/node/internal/shell/feature"
)

// Dir is where in the data directory the copies for Snapshots are, each in a file named after the object's UID.
const Dir = "snapshots"

// Files names what the feature keeps in the data directory.
var Files = []string{Dir}

// Parts write snapshots, and keep copies of them.
type Parts struct {
	feature.Feature
	*Archive
}

// Build takes holon's version, for the header of a snapshot.
func Build(n *feature.Node, version string) *Parts {
	a := New(Config{Node: n.Name, Cluster: n.Cluster, Version: version, DataDir: n.DataDir, DiskFree: n.DiskFree, Log: n.Log, Ask: n.Ask, Tell: n.Tell})
	return &Parts{feature.Feature{Routes: released.Snapshot(a), Loops: []feature.Loop{a.Run}}, a}
}
