package shim

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"holon/runtime/unmount"
)

// Mount shows one volume, or a part of it, to a program.
type Mount struct {
	Source   string // in the pod's volumes
	Target   string // under $HOLON_POD_DIR
	Host     string // where it is shown on the host's own path too; or empty
	ReadOnly bool
}

// enterNamespace gives the calling thread its mounts. It must be locked.
func (o *Order) enterNamespace() error {
	if !o.Private || len(o.Mounts) == 0 {
		for _, m := range o.Mounts {
			if err := m.link(); err != nil {
				return m.failed(err)
			}
		}
		return nil
	}
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return fmt.Errorf("create a mount namespace: %w", err)
	}
	// Slave: what the host mounts later appears here, never the other way.
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return fmt.Errorf("create a mount namespace: %w", err)
	}
	// Sources are opened before any mount can cover them.
	sources := make([]*os.File, len(o.Mounts))
	for i, m := range o.Mounts {
		f, err := m.open()
		if err != nil {
			return m.failed(err)
		}
		defer f.Close()
		sources[i] = f
	}
	for i, m := range o.Mounts {
		if err := m.bind(sources[i]); err != nil {
			return m.failed(err)
		}
	}
	for _, m := range o.Mounts { // last, as the mounts in them have made their places
		if err := m.protect(); err != nil {
			return m.failed(err)
		}
	}
	return nil
}

func (m Mount) failed(err error) error {
	return &Error{Kind: BadSpec, Err: fmt.Errorf("mount %s at %s: %w", m.Source, m.Target, err)}
}

// open opens the source; a missing sub-path becomes a directory, as in
// Kubernetes.
func (m Mount) open() (*os.File, error) {
	if _, err := os.Stat(m.Source); errors.Is(err, os.ErrNotExist) {
		if err := os.MkdirAll(m.Source, 0o755); err != nil {
			return nil, err
		}
	}
	fd, err := unix.Open(m.Source, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), m.Source), nil
}

func (m Mount) bind(source *os.File) error {
	info, err := source.Stat()
	if err != nil {
		return err
	}
	if err := makeMountPoint(m.Target, info.IsDir()); err != nil {
		return err
	}
	for _, target := range m.places() {
		from := fmt.Sprintf("/proc/self/fd/%d", source.Fd())
		if err := unix.Mount(from, target, "", unix.MS_BIND, ""); err != nil {
			return err
		}
	}
	return nil
}

func (m Mount) places() []string {
	if m.Host == "" {
		return []string{m.Target}
	}
	return []string{m.Target, m.Host}
}

// protect makes a mount read-only, if it is to be.
func (m Mount) protect() error {
	if !m.ReadOnly {
		return nil
	}
	for _, target := range m.places() {
		if err := unix.Mount("", target, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, ""); err != nil {
			return err
		}
	}
	return nil
}

func makeMountPoint(path string, isDir bool) error {
	if info, err := os.Lstat(path); err == nil && info.Mode()&os.ModeSymlink != 0 {
		os.Remove(path) // left by an attempt that could not mount
	}
	if isDir {
		return os.MkdirAll(path, 0o755)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	return f.Close()
}

// link is what is possible without a mount namespace: a symbolic link.
func (m Mount) link() error {
	f, err := m.open()
	if err != nil {
		return err
	}
	f.Close()
	if err := os.MkdirAll(filepath.Dir(m.Target), 0o755); err != nil {
		return err
	}
	if to, err := os.Readlink(m.Target); err == nil && to == m.Source {
		return nil
	}
	if err := unmount.RemoveAll(m.Target); err != nil { // empty, or of an attempt before
		return err
	}
	return os.Symlink(m.Source, m.Target)
}
