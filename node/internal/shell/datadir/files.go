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

// SnapshotsDir is where in the data directory the copies for Snapshots are, each in a file
// named after the object's UID.
const SnapshotsDir = "snapshots"

// ImagesDir is where archives of images lie while they are transferred.
const ImagesDir = "images"

// ImagesFile says which images holon brought, and in which order they were last used.
const ImagesFile = "images.json"

// GitDir has the checkouts of followed repositories. Every start empties it.
const GitDir = "git"

// UsageFile has the history of what the node and its workloads use.
const UsageFile = "usage"

// Files names what a node itself keeps in its data directory, the identity last.
func Files() []string {
	names := []string{SnapshotsDir, ImagesDir, ImagesFile, GitDir, SharesDir, UsageFile, ChoiceFile}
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

// SharesDir has the mount points of NFS volumes.
const SharesDir = "nfs-mounts"
