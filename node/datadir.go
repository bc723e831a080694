package node

import (
	"crypto/ed25519"
	"io/fs"
	"slices"

	"holon/node/internal/audit"
	"holon/node/internal/gitops"
	"holon/node/internal/images"
	"holon/node/internal/monitor"
	"holon/node/internal/pods"
	"holon/node/internal/shell/datadir"
	"holon/node/internal/snapshot"
)

// The data directory, as programs that make, back up and remove nodes see it. Package internal/datadir has the details.
type (
	// Store keeps pairs on disk. A Commit that returned nil survives a power cut.
	Store = datadir.Store
	// Identity is who a node is: its key, its cluster, and the certificates that prove that it belongs.
	Identity = datadir.Identity
	// Departure is how a membership has ended.
	Departure = datadir.Departure
	// NextKeys are the cluster's keys that a node uses from its next start on.
	NextKeys = datadir.NextKeys
	// Machine tells one machine from another.
	Machine = datadir.Machine
	// RuntimeChoice says which runtime has the pods and volumes of a node.
	RuntimeChoice = datadir.RuntimeChoice
)

// Names in the data directory.
const (
	StateDir     = datadir.StateDir
	SnapshotsDir = snapshot.Dir
	MarkFile     = datadir.MarkFile
	KnownFile    = datadir.KnownFile
	ChoiceFile   = datadir.ChoiceFile
)

// IdentityVersion is the version of the identity file that Identity.Save writes.
const IdentityVersion = datadir.IdentityVersion

// ErrNoIdentity says that a data directory belongs to no node yet.
var ErrNoIdentity = datadir.ErrNoIdentity

// NewKey makes the key of a node.
func NewKey() (ed25519.PrivateKey, error) { return datadir.NewKey() }

// NewDataKey makes a key for Identity.DataKeys.
func NewDataKey() ([]byte, error) { return datadir.NewDataKey() }

// Found makes the identity of a new cluster's first member. The caller fills in the API's CA.
func Found(name string, key ed25519.PrivateKey, introduce bool) (Identity, error) {
	return datadir.Found(name, key, introduce)
}

// LoadIdentity reads the identity in a data directory.
func LoadIdentity(dir string) (Identity, error) { return datadir.LoadIdentity(dir) }

// LastIdentity is LoadIdentity that also finds a node that has left.
func LastIdentity(dir string) (Identity, error) { return datadir.LastIdentity(dir) }

// FormerNames are the names that this machine had in a cluster before it left.
func FormerNames(dir, cluster string) []string { return datadir.FormerNames(dir, cluster) }

// Alone reports whether a node was the only member of its cluster when it last ran.
func Alone(dir string, id *Identity) bool { return datadir.Alone(dir, id) }

// Depart writes down that a membership has ended. Retire must follow.
func Depart(dir string, how Departure) error { return datadir.Depart(dir, how) }

// Retire sets aside the identity and the database of a node that has left.
func Retire(dir string) error { return datadir.Retire(dir) }

// HasNextKeys reports whether NextKeys wait in a data directory.
func HasNextKeys(dir string) bool { return datadir.HasNextKeys(dir) }

// AdoptKeys moves them into the identity. The database must be closed.
func AdoptKeys(dir string) error { return datadir.AdoptKeys(dir) }

// Dismissed returns the identity and its file if the last node of a data directory did not leave by itself, else nil.
func Dismissed(dir string) (*Identity, string, error) { return datadir.Dismissed(dir) }

// LoadRuntimeChoice reads the choice; the zero value if there is none yet.
func LoadRuntimeChoice(dir string) (RuntimeChoice, error) { return datadir.LoadRuntimeChoice(dir) }

// Files names what a node itself keeps in its data directory, the identity last.
func Files() []string {
	return slices.Concat(snapshot.Files, images.Files, gitops.Files, pods.Files, monitor.Files, audit.Files, datadir.Files())
}

// WriteFile replaces a file atomically and durably.
func WriteFile(path string, data []byte, mode fs.FileMode) error {
	return datadir.WriteFile(path, data, mode)
}

// ThisMachine reads what identifies this machine.
func ThisMachine() Machine { return datadir.ThisMachine() }

// Used reports whether a store belongs to a node already.
func Used(s Store) (used bool, err error) { return datadir.Used(s) }

// RVBlock reads up to where resourceVersions were reserved, and returns the function that reserves more, for cache.New.
func RVBlock(s Store) (start uint64, reserve func(until uint64) error, err error) {
	return datadir.RVBlock(s)
}
