package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"holon/internal/atomicfile"
)

// Departure is how a membership has ended. It is kept in the identity, which stays in the
// data directory under another name.
type Departure struct {
	// By is the node that was asked to evict this one; empty: none was.
	By string `json:"by,omitempty"`
	// Replaced: another machine bears its name.
	Replaced bool `json:"replaced,omitempty"`
	// Tokens are the IDs of the join tokens that there were at its dismissal, at most
	// core.TokensMax and the one that its daemon was started with. None of
	// them brings it back: it may be what a service has been started with ever since.
	Tokens []string `json:"tokens,omitempty"`
}

// Dismissed reports whether the node has left, but not by itself.
func (d *Departure) Dismissed() bool { return d.By != "" || d.Replaced }

// retired is what is added to the names of files that Retire sets aside.
const retired = ".left"

// membershipFiles are of no use in another membership.
var membershipFiles = []string{StateDir, MarkFile, KnownFile, NextKeysFile, IdentityFile}

// Depart writes down that a membership has ended. From then on only Retire is left to be
// done, also by the next daemon, should a crash come first.
func Depart(dir string, how Departure) error {
	id, err := LoadIdentity(dir)
	if err != nil {
		return err
	}
	id.Left = &how
	return id.Save(dir)
}

// Retire sets aside the identity and the database of a node that has left, and
// what goes with them, so that the data directory can serve another life. The identity is
// the last to go: as long as it is there, it says that this has to be done.
func Retire(dir string) error {
	for _, name := range membershipFiles {
		if err := setAside(dir, name); err != nil {
			return err
		}
	}
	return atomicfile.SyncDir(dir)
}

// setAside renames a file or the database, if it is there, in place of what was set aside before.
func setAside(dir, name string) error {
	path := filepath.Join(dir, name)
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if name == StateDir { // a file is replaced in one step
		if err := os.RemoveAll(path + retired); err != nil {
			return err
		}
	}
	return os.Rename(path, path+retired)
}

// Dismissed returns who the last node of a data directory was, and the file that says so,
// if it did not leave by itself; nil if it did.
func Dismissed(dir string) (*Identity, string, error) {
	path := filepath.Join(dir, IdentityFile+retired)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, path, nil
	}
	if err != nil {
		return nil, path, err
	}
	id, err := DecodeIdentity(text)
	if err != nil {
		return nil, path, fmt.Errorf("%s is damaged, so it is unknown whether this node may rejoin: %w; move it away to continue", path, err)
	}
	if id.Left == nil || !id.Left.Dismissed() {
		return nil, path, nil
	}
	return &id, path, nil
}

// FormerNames are the names that the machine of a data directory bore in a cluster before it
// left: data that claims have on one of them is here. Without the former identity there are
// none; then the data is given up, or the machine joins under its old name.
func FormerNames(dir, cluster string) []string {
	text, err := os.ReadFile(filepath.Join(dir, IdentityFile+retired))
	if err != nil {
		return nil
	}
	before, err := DecodeIdentity(text)
	if err != nil || before.Cluster != cluster {
		return nil
	}
	names := append(slices.Clone(before.FormerNames), before.Name)
	slices.Sort(names)
	return slices.Compact(names)
}
