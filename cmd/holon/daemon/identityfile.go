package daemon

import (
	"crypto/ed25519"
	"sync"

	"holon/node"
)

// identityFile is identity.json while the node runs. Two parts of the node add keys to it, and neither may undo the other's.
type identityFile struct {
	dir      string
	mu       sync.Mutex
	identity node.Identity
}

func (f *identityFile) saveDataKeys(keys [][]byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.identity.DataKeys = keys
	return f.identity.Save(f.dir)
}

func (f *identityFile) saveClusterKey(key ed25519.PrivateKey) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.identity.ClusterPrivate = key
	return f.identity.Save(f.dir)
}
