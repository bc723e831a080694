package keys

import (
	"errors"
	"fmt"
	"os"

	"holon/crdt/seal"
	"holon/crdt/state"
	"holon/node/internal/shell/datadir"
)

// SecretKeys opens the Secrets of a snapshot. The zero value opens none.
type SecretKeys struct{ ring *keyring }

// ErrLocked says that a Secret's data key is not at hand.
var ErrLocked = errors.New("it is encrypted with a data key that is not available")

// ReadSecretKeys takes the data keys out of the identity.json of a node: any that
// was a member when the snapshot was taken, or later.
func ReadSecretKeys(file string) (SecretKeys, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return SecretKeys{}, err
	}
	id, err := datadir.DecodeIdentity(text)
	if err != nil {
		return SecretKeys{}, fmt.Errorf("%s is not the identity of a node: %w", file, err)
	}
	return NewSecretKeys(id.DataKeys)
}

// NewSecretKeys takes data keys as an identity or a backup stores them.
func NewSecretKeys(dataKeys [][]byte) (SecretKeys, error) {
	ring, err := newKeyring(dataKeys)
	return SecretKeys{ring}, err
}

// Open gives an object of a snapshot in the clear; all but a Secret is that
// already. It fails with ErrLocked.
func (k SecretKeys) Open(key state.Key, o state.Object) (map[string]any, error) {
	find := func(seal.ID) (seal.Key, bool) { return seal.Key{}, false }
	if k.ring != nil {
		find = k.ring.find
	}
	opened, err := state.OpenObject(key, o.UID, o.Value, find)
	if locked := (*seal.LockedError)(nil); errors.As(err, &locked) {
		return nil, fmt.Errorf("%s: %w", key, ErrLocked)
	}
	return opened, err
}

// Newest is the key that a node with these stored keys, and no records yet, seals with.
func Newest(stored [][]byte) (seal.Key, error) {
	ring, err := newKeyring(stored)
	key, _ := ring.newest()
	return key, err
}
