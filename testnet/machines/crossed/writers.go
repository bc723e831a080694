package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

const (
	mib        = 1 << 20
	blockBytes = 4 << 10
)

// A writer fills a file of some size in its own way, once. It calls wrote as it goes.
type writer struct {
	name string
	size int
	pass func(f *file, wrote func(bytes int)) error
}

// The first two are larger than podLimit, so that a pod has to wait for its own pages to be written.
var writers = []writer{{"buffered", 64 * mib, buffered}, {"mapped", 48 * mib, mapped}, {"synced", 1 * mib, synced}}

// file is rewritten in passes. Each block says where it belongs and in which pass it was written.
type file struct {
	*os.File
	size int
	pass uint64
}

func (f *file) stamp(p []byte, at int) {
	for ; len(p) > 0; p, at = p[blockBytes:], at+blockBytes {
		binary.LittleEndian.PutUint64(p, f.pass<<32|uint64(at))
		for n := 8; n < blockBytes; n *= 2 {
			copy(p[n:blockBytes], p[:n])
		}
	}
}

// buffered truncates the file, so that ext4 has to allocate its blocks while it writes them back.
func buffered(f *file, wrote func(int)) error {
	if err := f.Truncate(0); err != nil {
		return err
	}
	buf := make([]byte, 256<<10)
	for at := 0; at < f.size; at += len(buf) {
		f.stamp(buf, at)
		if _, err := f.WriteAt(buf, int64(at)); err != nil {
			return err
		}
		wrote(len(buf))
	}
	return nil
}

func mapped(f *file, wrote func(int)) error {
	if err := f.Truncate(int64(f.size)); err != nil {
		return err
	}
	pages, err := unix.Mmap(int(f.Fd()), 0, f.size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return err
	}
	const run = 16 * blockBytes
	for _, i := range rand.Perm(f.size / run) {
		f.stamp(pages[i*run:][:run], i*run)
		wrote(run)
	}
	return unix.Munmap(pages)
}

func synced(f *file, wrote func(int)) error {
	buf := make([]byte, 8*blockBytes)
	for _, i := range rand.Perm(f.size / len(buf)) {
		f.stamp(buf, i*len(buf))
		if _, err := f.WriteAt(buf, int64(i*len(buf))); err != nil {
			return err
		}
		if err := f.Sync(); err != nil {
			return err
		}
		wrote(len(buf))
	}
	return nil
}

// verify reads the file back through the engine. Its sync also reports any write that has failed in the background.
func (f *file) verify(alive func()) error {
	if err := errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)); err != nil {
		return err
	}
	got, want := make([]byte, 256<<10), make([]byte, 256<<10)
	for at := 0; at < f.size; at += len(got) {
		if _, err := f.ReadAt(got, int64(at)); err != nil {
			return err
		}
		if f.stamp(want, at); !bytes.Equal(got, want) {
			return fmt.Errorf("%s has other data at byte %d than pass %d wrote", f.Name(), at, f.pass)
		}
		alive()
	}
	return nil
}

// write runs one writer in a directory, until it is killed. It prints a line with a number of bytes for each step.
func write(name, path string) error {
	for _, w := range writers {
		if w.name != name {
			continue
		}
		opened, err := os.Create(path)
		f, wrote := &file{File: opened, size: w.size}, func(n int) { fmt.Println(n) }
		for ; err == nil; f.pass++ {
			if err = w.pass(f, wrote); err == nil {
				err = f.verify(func() { wrote(0) })
			}
		}
		return err
	}
	return fmt.Errorf("there is no writer %q", name)
}

// hog takes memory until the kernel kills it. That leaves nothing to reclaim but pages that only the engines can clean.
func hog() error {
	for {
		pages, err := unix.Mmap(-1, 0, 4*mib, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_POPULATE)
		if err != nil {
			return err
		}
		pages[0] = 1
		time.Sleep(time.Second / 2)
	}
}

// enter moves this process into a cgroup, and says how gladly the kernel is to kill it.
func enter(cgroup string, oomScore int) error {
	return errors.Join(
		os.WriteFile(filepath.Join(cgroup, "cgroup.procs"), []byte("0"), 0),
		os.WriteFile("/proc/self/oom_score_adj", []byte(strconv.Itoa(oomScore)), 0),
	)
}
