package datadir

import (
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"

	"holon/crdt/seal"
	"holon/crdt/state"
	"holon/node/network"
	"holon/p2p"
	"holon/p2p/cert"
)

// Identity is who a node is: its key, its cluster, and the certificates that
// prove that it belongs. It lives in identity.json of the data directory (mode
// 0600) and outlives the database.
type Identity struct {
	// Version of the file's form, IdentityVersion. Fields of a later holon that
	// keeps the version are kept when this one writes the file.
	Version    int                `json:"version,omitempty"`
	Name       string             `json:"name"`
	Key        ed25519.PrivateKey `json:"key"`
	Cluster    string             `json:"cluster"`
	ClusterKey ed25519.PublicKey  `json:"clusterKey"`
	// ClusterPrivate is the private half of ClusterKey. The node that made the key has it, and members that may admit others fetch it.
	ClusterPrivate ed25519.PrivateKey `json:"clusterPrivate,omitempty"`
	Chain          []byte             `json:"chain"`  // cert.Chain, leaf first
	CACert         []byte             `json:"caCert"` // PEM, of the API
	CAKey          []byte             `json:"caKey"`  // PEM; every member can serve the API
	// DataKeys open what is sealed (crdt/seal), oldest first.
	DataKeys [][]byte `json:"dataKeys,omitempty"`
	// Known are the members that let this node in, to be dialled first.
	Known []p2p.Member `json:"known,omitempty"`
	// FormerNames are those that the machine bore in this cluster before it left and joined again.
	FormerNames []string `json:"formerNames,omitempty"`
	// FormerKeys are the cluster keys that rotations have replaced. The node never goes back to one.
	FormerKeys []ed25519.PublicKey `json:"formerKeys,omitempty"`
	// Left is there once the membership has ended.
	Left *Departure `json:"left,omitempty"`

	later map[string]json.RawMessage // fields that this version does not know
}

// IdentityVersion is what Save writes. A file without a version is of version 1
// too: holon 0.1 wrote none.
const IdentityVersion = 1

// Peer is the peer ID that follows from the key.
func (id *Identity) Peer() p2p.PeerID {
	return cert.PeerIDOf(id.Key.Public().(ed25519.PublicKey))
}

const IdentityFile = "identity.json"

// ErrNoIdentity says that a data directory belongs to no node yet.
var ErrNoIdentity = errors.New("data directory holds no node identity")

// LoadIdentity reads the identity in a data directory.
func LoadIdentity(dir string) (Identity, error) {
	return loadIdentity(filepath.Join(dir, IdentityFile))
}

// LastIdentity is LoadIdentity that also finds a node that has left.
func LastIdentity(dir string) (Identity, error) {
	id, err := LoadIdentity(dir)
	if errors.Is(err, ErrNoIdentity) {
		return loadIdentity(filepath.Join(dir, IdentityFile+retired))
	}
	return id, err
}

func loadIdentity(path string) (Identity, error) {
	var id Identity
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return id, ErrNoIdentity
	}
	if err != nil {
		return id, err
	}
	if id, err = DecodeIdentity(text); err != nil {
		return id, fmt.Errorf("%s is damaged: %w; restore it from a copy, or move the data directory away and join again", path, err)
	}
	if id.Version > IdentityVersion {
		return id, fmt.Errorf("%s has version %d, and this holon only reads up to %d: install the version that wrote it",
			path, id.Version, IdentityVersion)
	}
	return id, id.check(path)
}

// DecodeIdentity parses an identity file. Unlike LoadIdentity, it does not check the membership.
func DecodeIdentity(text []byte) (Identity, error) {
	var id Identity
	err := errors.Join(json.Unmarshal(text, &id), json.Unmarshal(text, &id.later))
	for field := range reflect.TypeFor[Identity]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		delete(id.later, name)
	}
	return id, err
}

// fields is the identity as JSON by field, empty ones left out.
func (id *Identity) fields() (map[string]json.RawMessage, error) {
	text, err := json.Marshal(id)
	if err != nil {
		return nil, err
	}
	var out map[string]json.RawMessage
	return out, json.Unmarshal(text, &out)
}

func (id *Identity) encode() ([]byte, error) {
	id.Version = IdentityVersion
	all, err := id.fields()
	if err != nil {
		return nil, err
	}
	for name, value := range id.later {
		if _, known := all[name]; !known {
			all[name] = value
		}
	}
	return json.MarshalIndent(all, "", "  ")
}

func (id *Identity) check(path string) error {
	chain, err := cert.DecodeChain(id.Chain)
	if err == nil {
		err = chain.VerifyPeer(id.Cluster, id.ClusterKey, id.Peer())
	}
	if err != nil {
		return fmt.Errorf("%s does not prove membership: %w; move the data directory away and join again", path, err)
	}
	return nil
}

// Save writes the identity, whole or not at all.
func (id *Identity) Save(dir string) error {
	text, err := id.encode()
	if err != nil {
		return err
	}
	return WriteFile(filepath.Join(dir, IdentityFile), text, 0o600)
}

// NewKey makes the key of a node.
func NewKey() (ed25519.PrivateKey, error) {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	return key, err
}

// Found makes a new cluster with this node as its first member. The API's CA is
// still to be filled in: package api makes it.
func Found(name string, key ed25519.PrivateKey, introduce bool) (Identity, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return Identity{}, err
	}
	var random [32]byte
	if _, err := rand.Read(random[:]); err != nil {
		return Identity{}, err
	}
	id := Identity{Name: name, Key: key, Cluster: hex.EncodeToString(random[:16]), ClusterKey: public, ClusterPrivate: private}
	chain, err := cert.Issue(private, nil, cert.Request{
		Cluster: id.Cluster, Name: name, PublicKey: key.Public().(ed25519.PublicKey), Introducer: introduce, Serial: [16]byte(random[16:]),
	})
	if err != nil {
		return Identity{}, err
	}
	if id.Chain, err = chain.Encode(); err != nil {
		return Identity{}, err
	}
	first, err := NewDataKey()
	id.DataKeys = [][]byte{first}
	return id, err
}

// NewDataKey makes a data key for Identity.DataKeys.
func NewDataKey() ([]byte, error) {
	key := make([]byte, seal.KeySize)
	_, err := rand.Read(key)
	return key, err
}

// TunnelSecret follows from the node's key, so nothing more is stored, and does not give that away: the network process,
// which strangers talk to, cannot speak as a member.
func TunnelSecret(id *Identity) network.Keys {
	return network.Keys{WireGuard: derive(id, "holon tunnel 1 wireguard"), TLS: derive(id, "holon tunnel 1 tls")}
}

// DiskSecret is the same for the disk process.
func DiskSecret(id *Identity) [32]byte { return derive(id, "holon disk 1") }

func derive(id *Identity, purpose string) [32]byte {
	mac := hmac.New(sha256.New, id.Key.Seed())
	mac.Write([]byte(purpose))
	return [32]byte(mac.Sum(nil))
}

// Tunnel is what the node tells others if its pods are reached at a port.
func (id *Identity) Tunnel(port uint16) (*state.Tunnel, error) {
	secret := TunnelSecret(id)
	key, err := ecdh.X25519().NewPrivateKey(secret.WireGuard[:])
	if err != nil {
		return nil, err
	}
	t := &state.Tunnel{Port: port, WireGuard: key.PublicKey().Bytes(), TLS: ed25519.NewKeyFromSeed(secret.TLS[:]).Public().(ed25519.PublicKey)}
	t.Sign(id.Key)
	return t, nil
}
