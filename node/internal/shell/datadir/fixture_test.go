package datadir

import (
	"crypto/ed25519"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"holon/crdt"
)

// memory is a disk in memory whose pairs can rot.
type memory struct {
	mu    sync.Mutex
	pairs map[string][]byte
	rot   map[string]bool // keys whose pairs do not read back
}

// corrupt is how a store tells of pairs that it has set aside.
type corrupt []string

func (c corrupt) Error() string { return fmt.Sprint("damaged: ", []string(c)) }

func (c corrupt) CorruptKeys() []string { return c }

func (m *memory) Load(prefix string, f func(string, []byte) error) error {
	m.mu.Lock()
	var set corrupt
	for key := range m.rot {
		if strings.HasPrefix(key, prefix) {
			set = append(set, key)
			delete(m.rot, key)
			delete(m.pairs, key)
			m.pairs[diskDamage] = []byte(key)
		}
	}
	pairs := maps.Clone(m.pairs)
	m.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(pairs)) {
		if strings.HasPrefix(key, prefix) {
			if err := f(key, pairs[key]); err != nil {
				return err
			}
		}
	}
	if len(set) > 0 {
		return set
	}
	return nil
}

func (m *memory) Commit(batch []crdt.KV) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, kv := range batch {
		if kv.Value == nil {
			delete(m.pairs, kv.Key)
		} else {
			m.pairs[kv.Key] = kv.Value
		}
	}
	return nil
}

func (m *memory) Close() error { return nil }

const testCluster = "0123456789abcdef0123456789abcdef"

type publicKey = ed25519.PublicKey

func clusterKey() ed25519.PrivateKey { return ed25519.NewKeyFromSeed(make([]byte, 32)) }

func nodeKey(n byte) ed25519.PrivateKey {
	seed := make([]byte, 32)
	seed[0] = n
	return ed25519.NewKeyFromSeed(seed)
}
