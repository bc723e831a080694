// Package gauge measures the file systems of volumes, and says when one is nearly full, full or read-only.
package gauge

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"holon/node/core"
	"holon/node/disk"
)

// Reading is the state of a file system.
type Reading struct {
	Capacity, Used, Available int64 // in bytes; what is kept for root is neither used nor available
	Inodes, InodesFree        int64 // 0 if it has no fixed number
	ReadOnly                  bool
	Errors                    bool // it is an ext4 in which the kernel has met damage or an I/O error
}

// Read measures the file system of a directory. It reads nothing from a disk but the path.
func Read(dir string) (Reading, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return Reading{}, &os.PathError{Op: "statfs", Path: dir, Err: err}
	}
	unit := int64(st.Frsize) //nolint:unconvert // 32 bits on ARM
	r := Reading{
		Capacity: int64(st.Blocks) * unit, Used: int64(st.Blocks-st.Bfree) * unit, Available: int64(st.Bavail) * unit,
		Inodes: int64(st.Files), InodesFree: int64(st.Ffree), ReadOnly: st.Flags&unix.ST_RDONLY != 0,
	}
	if uint32(st.Type) == unix.EXT4_SUPER_MAGIC {
		r.askExt4(dir)
	}
	return r, nil
}

// askExt4 is for newer kernels, which refuse all writes after an error and leave the flags of the mount as they were.
func (r *Reading) askExt4(dir string) {
	var st unix.Stat_t
	if unix.Stat(dir, &st) != nil {
		return
	}
	device, err := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev)))
	if err != nil {
		return
	}
	read := func(dir, name string) []string {
		text, _ := os.ReadFile(filepath.Join(dir, filepath.Base(device), name)) // a container may hide it
		return strings.Fields(string(text))
	}
	count, options := read("/sys/fs/ext4", "errors_count"), read("/proc/fs/ext4", "options")
	stopped := slices.Contains(options, "emergency_ro") || slices.Contains(options, "shutdown") || slices.Contains(options, "abort")
	r.Errors = stopped || len(count) > 0 && count[0] != "0"
	r.ReadOnly = r.ReadOnly || stopped
}

// When a file system counts as full, or nearly so. Newer kernels reserve up to 2 MiB at once, so a large write fails with that much left.
const (
	nearShare           = 10 // one part in so many is left
	fullShare           = 100
	fullLeast, fullMost = 2 << 20, 16 << 20
	fullInodes          = 16
)

// Flaw judges a file system. own says that it has one volume and nothing else. A disk that is shared may be large, so it is nearly full
// only when the node says so of its own. A flaw that it had before ends a little later than it begins, so that it does not come and go.
func (r Reading) Flaw(own bool, before disk.Flaw) disk.Flaw {
	left := func(n int64, kind string) int64 {
		if before.Kind == kind || before.Kind == disk.Full {
			return n - n/5
		}
		return n
	}
	switch bytes := left(r.Available, disk.NearlyFull); {
	case r.ReadOnly && r.Errors:
		return disk.Flaw{Kind: disk.ReadOnly, Why: "the kernel has met an error in its file system, and refuses all writes"}
	case r.ReadOnly:
		return disk.Flaw{Kind: disk.ReadOnly, Why: "its file system is mounted read-only"}
	case r.Capacity == 0:
	case left(r.Available, disk.Full) < min(max(r.Capacity/fullShare, fullLeast), fullMost):
		return disk.Flaw{Kind: disk.Full, Why: "its file system has next to no room left, so writes fail"}
	case r.Inodes > 0 && left(r.InodesFree, disk.Full) < fullInodes:
		return disk.Flaw{Kind: disk.Full, Why: "its file system has no inodes left, so no file can be created"}
	case bytes < r.Capacity/nearShare && (own || core.Gauge{Free: bytes, Total: r.Capacity}.Tight()):
		return disk.Flaw{Kind: disk.NearlyFull, Why: "its file system has about 10% of its room left, or less"}
	case left(r.InodesFree, disk.NearlyFull) < r.Inodes/nearShare:
		return disk.Flaw{Kind: disk.NearlyFull, Why: "its file system has about 10% of its inodes left, or less; each file takes one"}
	}
	return disk.Flaw{}
}
