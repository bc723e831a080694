package tree

import (
	"errors"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// A write sets a file's ctime, but a store to a mapped page does so only if it faults. Whether and when it faults is up to the
// file system. This file finds out how to make it fault.

// A cleaner writes a file's mapped pages back, so that the next store to any of them changes the file's times.
type cleaner func(fd int) error

func writeBack(fd int) error {
	return unix.SyncFileRange(fd, 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
}

// writeThrough is slower, but also reaches the pages of a file system that another one is stacked on.
func writeThrough(fd int) error { return errors.Join(writeBack(fd), unix.Fdatasync(fd)) }

func typeOf(fd int) uint32 {
	var st unix.Statfs_t
	if unix.Fstatfs(fd, &st) != nil {
		return 0
	}
	return uint32(st.Type)
}

// cleanerOf returns the one that works on the file system of a directory, or nil if none is known to. Four are known well. Any
// other, such as ZFS, whose behaviour depends on its version, is tried.
func cleanerOf(sys system, dir int) cleaner {
	if slices.Contains([]uint32{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC}, typeOf(dir)) {
		return writeBack
	}
	for _, clean := range []cleaner{writeBack, writeThrough} {
		if tryCleaner(sys, dir, clean) == nil {
			return clean
		}
	}
	return nil
}

var errUnnoticed = errors.New("a store to a mapped page has not changed the file's times")

// tryCleaner stores to a file without a name, which leaves no trace in the directory.
func tryCleaner(sys system, dir int, clean cleaner) error {
	fd, err := sys.open(dir, ".", unix.O_TMPFILE|unix.O_RDWR)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	if _, err := unix.Write(fd, make([]byte, os.Getpagesize())); err != nil {
		return err
	}
	page, err := unix.Mmap(fd, 0, os.Getpagesize(), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return err
	}
	defer unix.Munmap(page) //nolint:errcheck // it was just mapped
	// First through a new mapping, and then to a page that was written before.
	for range 2 {
		if err := clean(fd); err != nil {
			return err
		}
		// A time in the past spares the wait for the next tick of the clock. The kernel sets the ctime along with it.
		const long = 1 << 29
		past := unix.Timespec{Sec: long}
		if err := errors.Join(unix.UtimesNano(procPath(fd), []unix.Timespec{past, past}), loadAndStore(page[:1])); err != nil {
			return err
		}
		if st, err := stat(fd); err != nil || st.Mtime.Sec == long {
			return errors.Join(err, errUnnoticed)
		}
	}
	return nil
}

// loadAndStore has the kernel touch memory. A fault in Go code would be a SIGBUS on a full disk, and stop the collector on one that hangs.
func loadAndStore(memory []byte) error {
	var pipe [2]int
	if err := unix.Pipe2(pipe[:], unix.O_CLOEXEC); err != nil {
		return err
	}
	defer unix.Close(pipe[0])
	defer unix.Close(pipe[1])
	_, err := unix.Write(pipe[1], memory)
	if err == nil {
		_, err = unix.Read(pipe[0], memory)
	}
	return err
}
