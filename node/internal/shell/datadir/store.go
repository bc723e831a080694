package datadir

import (
	"encoding/binary"
	"errors"

	"holon/crdt"
)

// Store keeps pairs on disk. A Commit that returned nil survives a power cut.
type Store interface {
	Load(prefix string, f func(key string, value []byte) error) error
	Commit(batch []crdt.KV) error
	Close() error
}

// Bounds of one transaction: less than the store takes, because the guard adds a
// pair.
const (
	partPairsMax = 1024
	partBytesMax = 240 << 10
)

// CommitParts writes a batch in transactions that the store takes, in order: a
// crash between two of them keeps a prefix, which is a state that the core was
// in. What is written is cut off, so that a retry goes on behind it.
func CommitParts(store Store, batch *[]crdt.KV) error {
	for len(*batch) > 0 {
		part, bytes := 0, 0
		for part < len(*batch) && part < partPairsMax {
			kv := (*batch)[part]
			size := len(kv.Key) + len(kv.Value)
			if part > 0 && bytes+size > partBytesMax {
				break
			}
			part, bytes = part+1, bytes+size
		}
		if err := store.Commit((*batch)[:part]); err != nil {
			return err
		}
		*batch = (*batch)[part:]
	}
	return nil
}

// Used reports whether a store belongs to a node already.
func Used(s Store) (used bool, err error) {
	err = s.Load(diskReplica, func(string, []byte) error {
		used = true
		return nil
	})
	return used, err
}

// RVBlock reads up to where resourceVersion counters were reserved, and gives the
// function that reserves more, for cache.New.
func RVBlock(s Store) (start uint64, reserve func(until uint64) error, err error) {
	err = s.Load(diskRV, func(_ string, value []byte) error {
		if len(value) == 8 {
			start = binary.BigEndian.Uint64(value)
		}
		return nil
	})
	return start, func(until uint64) error {
		return s.Commit([]crdt.KV{{Key: diskRV, Value: binary.BigEndian.AppendUint64(nil, until)}})
	}, err
}

// Damaged tells whether Load met pairs that it has set aside.
func Damaged(err error) bool {
	var e interface{ CorruptKeys() []string }
	return errors.As(err, &e)
}

// CorruptKeys are those of damaged pairs, if they are all that err speaks of.
func CorruptKeys(err error) []string {
	var joined interface{ Unwrap() []error }
	if errors.As(err, &joined) && len(joined.Unwrap()) > 1 {
		return nil
	}
	var corrupt interface{ CorruptKeys() []string }
	if !errors.As(err, &corrupt) {
		return nil
	}
	return corrupt.CorruptKeys()
}

// Replica is the ID under which a store's node has written.
func Replica(s Store) (crdt.ReplicaID, error) {
	on, err := readDisk(s)
	return on.replica, err
}
