package local

import (
	"cmp"
	"errors"
	"path/filepath"

	"holon/runtime"
	"holon/runtime/guard"
)

// LeasesName is the directory of lease files in a data directory, on a host without a tmpfs.
const LeasesName = "leases"

// LeaseDir is where a node keeps the lease files of its guarded pods: in memory if it can, so that a renewal never waits for a disk.
func LeaseDir(dataDir string) string {
	onDisk := filepath.Join(dataDir, LeasesName)
	return cmp.Or(runtime.MemoryDir(onDisk), onDisk)
}

// RemoveLeases ends the leases of a stopped node, and removes their files from both places.
func RemoveLeases(dataDir string) error {
	return errors.Join(guard.Dir(LeaseDir(dataDir)).Clear(), runtime.RemoveAll(filepath.Join(dataDir, LeasesName)))
}
