// Package datadir owns the files of a node's data directory: the identity, the known members, the choice of a
// runtime, and the mark that shows whether the database was rolled back or copied.
package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"holon/internal/atomicfile"
)

// StateDir is the database's directory inside the data directory.
const StateDir = "state"

// Files names what a node keeps in its data directory apart from the files of its features, the identity last.
func Files() []string {
	names := []string{ChoiceFile}
	for _, name := range membershipFiles {
		names = append(names, name+retired, name)
	}
	return names
}

// WriteFile replaces a file atomically and syncs it and its directory, so that a
// power cut leaves the old content or the new one.
func WriteFile(path string, data []byte, mode fs.FileMode) error {
	return atomicfile.Write(path, data, atomicfile.Options{Mode: mode})
}

// RemoveSynced removes a file for good; one that is not there is removed.
func RemoveSynced(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := atomicfile.SyncDir(filepath.Dir(path)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
