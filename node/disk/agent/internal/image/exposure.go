package image

import (
	"os"
	"path/filepath"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Exposure is how far the images of a store depend on free space although they have their size.
type Exposure struct {
	// Never names the file system if it cannot reserve blocks at all.
	Never string
	// Short are the volumes whose writes may need more than the disk has left.
	Short []Shortfall
}

// Shortfall says why an image may need further blocks.
type Shortfall struct {
	Volume string
	Cause  Cause
	Bytes  int64
}

// Cause is that of a Shortfall.
type Cause int

// The causes.
const (
	Sparse        Cause = iota // it has not got all its blocks
	CopiesOnWrite              // it is on btrfs without NOCOW, and there is no room for its twin
	Shared                     // a snapshot or a reflink has some of its blocks, so the next write to each takes a new one
)

const zfsMagic = 0x2fc12fc1

func (s Store) statfs() (st unix.Statfs_t) {
	if unix.Statfs(string(s), &st) != nil {
		_ = unix.Statfs(filepath.Dir(string(s)), &st) // zeros say that nothing is free
	}
	return st
}

func (s Store) available() int64 {
	st := s.statfs()
	return int64(st.Bavail * uint64(st.Frsize))
}

// neverReserves names the file system of a store if fallocate promises nothing there.
func (s Store) neverReserves() string {
	return map[uint32]string{zfsMagic: "ZFS", unix.BCACHEFS_SUPER_MAGIC: "bcachefs"}[uint32(s.statfs().Type)]
}

func holesOf(file string) int64 {
	var st unix.Stat_t
	if unix.Stat(file, &st) != nil {
		return 0
	}
	return max(st.Size-st.Blocks*512, 0)
}

// owed is the room that images were promised and have not taken yet. On ZFS, that is all that they have not written.
func (s Store) owed() (bytes int64) {
	names, _ := s.names(func(name string) bool { return !strings.HasPrefix(name, gonePrefix) }) // drafts too; on an error, as if there were none
	for _, name := range names {
		bytes += holesOf(s.File(name))
	}
	return bytes
}

// Exposure may read the extents of all images, which takes seconds if they have many.
func (s Store) Exposure() (e Exposure) {
	names, _ := s.List() // as if there were none
	if len(names) == 0 {
		return e
	}
	e.Never = s.neverReserves()
	free, needed, sizes := s.available(), int64(0), int64(0)
	for _, name := range names {
		if info, err := os.Stat(s.File(name)); err == nil {
			sizes += info.Size()
		}
	}
	if sizes <= s.Free() {
		return e
	}
	var all []Shortfall
	for _, name := range names {
		if f := s.shortfall(name); f.Cause == CopiesOnWrite && f.Bytes > s.Free() {
			e.Short = append(e.Short, f)
		} else if f.Cause != CopiesOnWrite && f.Bytes > 0 {
			all, needed = append(all, f), needed+f.Bytes
		}
	}
	if needed > free {
		e.Short = append(e.Short, all...)
	}
	return e
}

func (s Store) shortfall(volume string) Shortfall {
	f, err := os.Open(s.File(volume))
	if err != nil {
		return Shortfall{}
	}
	defer f.Close()
	info, err := f.Stat()
	if _, missing := os.Stat(s.twinFile(volume)); err != nil || missing == nil { // it is being mended
		return Shortfall{}
	}
	if copiesOnWrite(f) {
		return Shortfall{volume, CopiesOnWrite, info.Size()}
	}
	holes := holesOf(f.Name())
	if kind := uint32(s.statfs().Type); kind == unix.BTRFS_SUPER_MAGIC || kind == unix.XFS_SUPER_MAGIC {
		if shared := sharedOf(f); shared > 0 {
			return Shortfall{volume, Shared, shared + holes}
		}
	}
	return Shortfall{volume, Sparse, holes}
}

// sharedOf counts the bytes of a file whose blocks also belong to another. See linux/fiemap.h.
func sharedOf(f *os.File) (bytes int64) {
	const fiemap, sharedFlag = 0xc020660b, 0x2000 // FS_IOC_FIEMAP, FIEMAP_EXTENT_SHARED
	type request struct {
		start, length           uint64
		flags, mapped, count, _ uint32
		extents                 [512]struct {
			logical, physical, length, _, _ uint64
			flags, _, _, _                  uint32
		}
	}
	for r := new(request); ; {
		r.length, r.count = ^r.start, uint32(len(r.extents))
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), fiemap, uintptr(unsafe.Pointer(r))); errno != 0 || r.mapped == 0 {
			return bytes
		}
		for _, e := range r.extents[:r.mapped] {
			if r.start = e.logical + e.length; e.flags&sharedFlag != 0 {
				bytes += int64(e.length)
			}
		}
	}
}
