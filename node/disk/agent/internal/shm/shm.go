// Package shm maps files of a tmpfs, which makes memory that outlives a process but not its machine.
package shm

import (
	"fmt"
	"os"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Memory is a mapped file.
type Memory []byte

// Fresh maps a new file of zeros in place of any that is there.
func Fresh(path string, size int) (Memory, error) {
	if err := os.Remove(path); err != nil && !os.IsNotExist(err) {
		return nil, err
	}
	return Map(path, size)
}

// Map maps a file, which it makes if there is none. One that exists keeps its size, which another version may have chosen.
func Map(path string, size int) (Memory, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if info.Size() > 0 {
		size = int(info.Size())
	} else if err := unix.Fallocate(int(f.Fd()), 0, 0, int64(size)); err != nil { // on a full tmpfs, a store would be a SIGBUS
		return nil, fmt.Errorf("reserve memory in %s: %w", path, err)
	}
	mapped, err := unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED|unix.MAP_POPULATE)
	if err != nil {
		return nil, fmt.Errorf("map %s: %w", path, err)
	}
	// The kernel serves no page fault for a process that is being killed, and would fail the request that it is copying here.
	m := Memory(mapped)
	_ = unix.Mlock(m) // without the right to, the pages stay unless the machine swaps
	for at := 0; at < size; at += os.Getpagesize() {
		m[at:].Cell(0).Add(0)
	}
	return m, nil
}

// Cell is the nth number of 8 bytes.
func (m Memory) Cell(n int) *atomic.Uint64 { return (*atomic.Uint64)(unsafe.Pointer(&m[8*n:][:8][0])) }

// Close unmaps the memory. Its file stays.
func (m Memory) Close() {
	if m != nil {
		_ = unix.Munmap(m) // fails only for what is not mapped
	}
}
