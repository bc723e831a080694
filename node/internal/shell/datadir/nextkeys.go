package datadir

import (
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"holon/p2p"
	"holon/p2p/cert"
)

// NextKeysFile holds keys that the node has accepted and does not use yet. A running node never changes its keys: the
// next start moves them into the identity, so a crash at any point ends with all old keys or all new ones.
const NextKeysFile = "next-keys.json"

const nextKeysVersion = 1

// NextKeys replace the fields of the same names in an Identity.
type NextKeys struct {
	Version        int                `json:"version"`
	ClusterKey     ed25519.PublicKey  `json:"clusterKey"`
	ClusterPrivate ed25519.PrivateKey `json:"clusterPrivate,omitempty"`
	Chain          []byte             `json:"chain"`
	CACert         []byte             `json:"caCert"`
	CAKey          []byte             `json:"caKey"`
	Known          []p2p.Member       `json:"known,omitempty"`
	// Rejoined: the node was shut out, and a thief may have written to it meanwhile. So its database is set aside, and
	// DataKeys replace its own.
	Rejoined bool     `json:"rejoined,omitempty"`
	DataKeys [][]byte `json:"dataKeys,omitempty"`
}

// Replaced reports whether a cluster key is one that this node has given up.
func (id *Identity) Replaced(keyHash [32]byte) bool {
	return slices.ContainsFunc(id.FormerKeys, func(key ed25519.PublicKey) bool { return cert.KeyHash(key) == keyHash })
}

// with is the identity after it has taken keys.
func (id Identity) with(k NextKeys) (Identity, error) {
	if id.Replaced(cert.KeyHash(k.ClusterKey)) {
		return id, errors.New("these keys were replaced earlier, so a thief may have them")
	}
	if !id.ClusterKey.Equal(k.ClusterKey) {
		id.FormerKeys = append(slices.Clone(id.FormerKeys), id.ClusterKey)
	}
	id.ClusterKey, id.ClusterPrivate, id.Chain, id.CACert, id.CAKey, id.Known = k.ClusterKey, k.ClusterPrivate, k.Chain, k.CACert, k.CAKey, k.Known
	if k.Rejoined {
		id.DataKeys = k.DataKeys
	}
	chain, err := cert.DecodeChain(id.Chain)
	if err == nil {
		err = chain.VerifyPeer(id.Cluster, id.ClusterKey, id.Peer())
	}
	if err == nil && chain[0].Name != id.Name {
		err = fmt.Errorf("the certificate is for %s, not for %s", chain[0].Name, id.Name)
	}
	return id, err
}

// Save stores the keys for the next start of a node, unless they do not fit it.
func (k NextKeys) Save(dir string, id *Identity) error {
	if _, err := id.with(k); err != nil {
		return err
	}
	k.Version = nextKeysVersion
	text, err := json.Marshal(k)
	if err != nil {
		return err
	}
	return WriteFile(filepath.Join(dir, NextKeysFile), text, 0o600)
}

func decodeNextKeys(text []byte) (k NextKeys, err error) {
	if err = json.Unmarshal(text, &k); err == nil && k.Version > nextKeysVersion {
		err = fmt.Errorf("it has version %d, and this holon only reads up to %d", k.Version, nextKeysVersion)
	}
	return k, err
}

// HasNextKeys reports whether keys wait for AdoptKeys.
func HasNextKeys(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, NextKeysFile))
	return err == nil
}

// AdoptKeys moves the keys that wait into the identity. The database must be closed. Their file goes last, and every step
// may be repeated.
func AdoptKeys(dir string) error {
	path := filepath.Join(dir, NextKeysFile)
	id, err := LoadIdentity(dir)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	k, err := decodeNextKeys(text)
	if err == nil {
		id, err = id.with(k)
	}
	if err != nil {
		return fmt.Errorf("%s cannot be used: %w; move it away, and run 'holon node rejoin'", path, err)
	}
	if k.Rejoined { // the mark stays, so that the count of boots goes on
		if err := setAside(dir, StateDir); err != nil {
			return err
		}
	}
	if err := RemoveSynced(filepath.Join(dir, KnownFile)); err != nil { // it may list peers that are shut out now
		return err
	}
	if err := id.Save(dir); err != nil {
		return err
	}
	return RemoveSynced(path)
}
