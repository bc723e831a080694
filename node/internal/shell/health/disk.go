package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	probeEvery = 2 * time.Second
	// probeBytes is a multiple of every sector size.
	probeBytes = 4096
	// progressSectors is how much a device has to write for that to count: 256 KiB, which is more than an idle journal does.
	progressSectors = 512
)

// Disk is the Part that has one directory.
type Disk struct {
	Part
	dir  string // empty: it is not probed
	file string // in dir, to be read; empty: none is

	counters atomic.Pointer[string] // the file in which the kernel counts the device's requests; nil: there is none
	failure  atomic.Pointer[string]
	written  uint64 // sectors, at the last progress; belongs to judge
}

// probe finds a disk that is dead or hangs while nothing else needs it. It writes nothing, so it wears no flash out.
func (d *Disk) probe(ctx context.Context) {
	for failed := false; d.dir != ""; {
		d.Waiting("probe", true)
		err := d.touch()
		d.counters.Store(countersOf(d.dir))
		d.Waiting("probe", false)
		if d.counters.Load() == nil { // as on ZFS, where nothing else tells a slow disk from one that hangs
			d.Progress()
		}
		again := failed
		failed = errors.Is(err, unix.EIO) || errors.Is(err, unix.EROFS)
		if failed && again {
			d.failure.Store(new(fmt.Sprintf("the disk with %s has failed: %v", d.dir, err)))
		} else {
			d.failure.Store(nil)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(probeEvery):
		}
	}
}

// touch asks for leave to write, by removing a name that is not there, and reads a block past the kernel's cache.
func (d *Disk) touch() error {
	if err := unix.Rmdir(filepath.Join(d.dir, ".probe")); !errors.Is(err, unix.ENOENT) || d.file == "" {
		return err
	}
	fd, err := unix.Open(filepath.Join(d.dir, d.file), unix.O_RDONLY|unix.O_DIRECT|unix.O_NOATIME|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	aligned, err := unix.Mmap(-1, 0, probeBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANONYMOUS|unix.MAP_PRIVATE)
	if err != nil {
		return err
	}
	_, err = unix.Pread(fd, aligned, 0)
	return cmp.Or(err, unix.Munmap(aligned))
}

// countersOf is nil for a file system that is not on one block device.
func countersOf(dir string) *string {
	var info unix.Stat_t
	if unix.Stat(dir, &info) != nil || unix.Major(info.Dev) == 0 {
		return nil
	}
	return new(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(info.Dev), unix.Minor(info.Dev)))
}

// judge takes the writes of other programs for progress, too. A sync can take minutes on an SD card that works.
func (d *Disk) judge() (waited int, why string) {
	waited, hung := d.Part.judge()
	if file := d.counters.Load(); file != nil {
		if written := sectorsWritten(*file); written-d.written >= progressSectors { // also when the count wraps
			d.written = written
			d.Progress()
		}
	}
	if failure := d.failure.Load(); failure != nil {
		return waited, *failure
	} else if hung {
		return waited, fmt.Sprintf("the disk with %s hangs: it has written next to nothing for %v", cmp.Or(d.dir, "its data"), hungTicks*tick)
	}
	return waited, ""
}

// sectorsWritten reads a file as in the kernel's Documentation/block/stat.rst. It is 0 for a device that is gone.
func sectorsWritten(file string) (sectors uint64) {
	const at = 6
	text, _ := os.ReadFile(file)
	if fields := strings.Fields(string(text)); len(fields) > at {
		sectors, _ = strconv.ParseUint(fields[at], 10, 64)
	}
	return sectors
}
