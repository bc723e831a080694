package node

import (
	"context"
	"io"

	"holon/node/internal/security/keys"
	"holon/node/internal/snapshot"
)

type (
	// Restorer fills an empty store with the objects of a snapshot, as the first state of a new cluster.
	Restorer = snapshot.Restorer
	// SecretKeys opens the Secrets of a snapshot. The zero value opens none.
	SecretKeys = keys.SecretKeys
)

// DataKeysMax bounds the data keys of a cluster.
const DataKeysMax = keys.DataKeysMax

// ErrLocked says that a Secret's data key is not at hand.
var ErrLocked = keys.ErrLocked

// ReadSecretKeys takes the data keys out of the identity file of a node that was a member when a snapshot was taken, or later.
func ReadSecretKeys(file string) (SecretKeys, error) { return keys.ReadSecretKeys(file) }

// NewRestorer begins to fill store for the node id, whose data directory is dir. opens has the old cluster's keys.
func NewRestorer(store Store, dir string, id Identity, opens SecretKeys) (*Restorer, error) {
	return snapshot.NewRestorer(store, dir, id, opens)
}

// SnapshotStore writes a snapshot of a store that no node runs from; id may be zero. It returns the keys of damaged
// pairs, which it leaves out.
func SnapshotStore(ctx context.Context, store Store, id Identity, version string, w io.Writer) (damaged []string, err error) {
	return snapshot.SnapshotStore(ctx, store, id, version, w)
}
