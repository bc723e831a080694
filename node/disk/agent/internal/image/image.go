// Package image keeps the images of replicated volumes: a directory each, with the file system in one file and a label in another.
package image

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"holon/internal/atomicfile"
	"holon/node/disk"
	"holon/node/disk/mirror"
)

const (
	// After dirtyMax bytes were written, or cachedMax read, Pace sends an image's pages to the disk and drops them.
	dirtyMax  = 4 << 20
	cachedMax = 32 << 20

	// lockPatience is for a process that is just ending, or a loop device that is being detached.
	lockPatience = 10 * time.Second
	lockPoll     = 5 * time.Millisecond
)

// Image is an open image, which nobody else can open. It implements mirror.Image, and is safe for concurrent use.
type Image struct {
	store        Store
	volume, mark string
	file, labels *os.File
	fd           int

	label    atomic.Pointer[disk.Label]
	labeling sync.Mutex
	// The kernel reports a failed write to one caller only, so the next one must not begin before the label says so.
	syncing       sync.Mutex
	dirty, cached atomic.Int64
	waits         waits

	// While there is a twin, it gets every write too. Whoever copies into it, or changes the size, has twinning alone.
	twin        atomic.Pointer[os.File]
	twinning    sync.RWMutex
	reserveOnce sync.Once
	reserving   sync.WaitGroup
	closing     chan struct{}
	closeOnce   sync.Once
}

func openLocked(path string, flags int) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|flags, 0o600)
	if err != nil {
		return nil, err
	}
	for began := time.Now(); ; time.Sleep(lockPoll) {
		err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			return f, nil
		}
		if !errors.Is(err, unix.EWOULDBLOCK) || time.Since(began) > lockPatience {
			f.Close()
			return nil, fmt.Errorf("lock %s: %w; see with 'lslocks' which program has it", path, err)
		}
	}
}

// Open opens the image of a volume. mark is a file in memory that remembers a failure which the disk did not let into the label.
func (s Store) Open(volume, mark string) (_ *Image, err error) {
	m := &Image{store: s, volume: volume, mark: mark, closing: make(chan struct{})}
	defer func() {
		if err != nil {
			m.Close()
		}
	}()
	if m.file, err = openLocked(s.File(volume), 0); err != nil {
		return nil, err
	}
	m.fd = int(m.file.Fd())
	os.Remove(s.twinFile(volume)) // of a process that was killed
	if m.labels, err = os.OpenFile(filepath.Join(s.dir(volume), labelName), os.O_RDWR, 0); err != nil {
		return nil, err
	}
	label, err := loadLabel(m.labels, volume)
	if err != nil {
		return nil, err
	}
	m.label.Store(&label)
	info, err := m.file.Stat()
	if err = errors.Join(err, atomicfile.SyncDir(string(s))); err != nil { // a rename may not be durable yet
		return nil, err
	}
	if failed, _ := os.ReadFile(markFile(mark, label)); len(failed) > 0 {
		_ = m.fail(errors.New(string(failed)))
	} else if info.Size() < label.Size {
		_ = m.fail(fmt.Errorf("%s has lost its last %d bytes", m.file.Name(), label.Size-info.Size()))
	}
	return m, nil
}

func markFile(mark string, label disk.Label) string { return mark + "." + label.ID }

// Close syncs nothing.
func (m *Image) Close() {
	m.closeOnce.Do(func() { close(m.closing) })
	m.reserving.Wait()
	m.labels.Close()
	m.file.Close()
}

// Label implements mirror.Image.
func (m *Image) Label() disk.Label { return *m.label.Load() }

// Written is when the image last changed.
func (m *Image) Written() time.Time {
	info, err := m.file.Stat()
	if err != nil {
		return time.Time{}
	}
	return info.ModTime().UTC()
}

func (m *Image) failure() error {
	if failed := m.label.Load().Failed; failed != "" {
		return errors.New(failed)
	}
	return nil
}

// fail ends all writes until Store.Revive. It returns its argument.
func (m *Image) fail(err error) error {
	m.labeling.Lock()
	defer m.labeling.Unlock()
	if label := m.Label(); label.Failed == "" {
		label.Fail(err)
		m.label.Store(&label)
		_ = os.WriteFile(markFile(m.mark, label), []byte(label.Failed), 0o600) // either may fail, and nothing more can be done
		_ = storeLabel(m.labels, m.volume, label)
	}
	return err
}

// Relabel implements mirror.Image.
func (m *Image) Relabel(label disk.Label) error {
	defer m.waits.end(m.waits.begin())
	m.labeling.Lock()
	err := m.failure()
	if err == nil {
		err = storeLabel(m.labels, m.volume, label)
	}
	if err == nil {
		m.label.Store(&label)
	}
	if m.labeling.Unlock(); err != nil {
		return m.fail(err)
	}
	return nil
}

// Read implements mirror.Image.
func (m *Image) Read(p []byte, at int64) error {
	defer m.waits.end(m.waits.begin())
	if len(p) >= mirror.Real.Piece { // a comparison, and most of a young image has never been written
		next, err := unix.Seek(m.fd, at, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) || err == nil && next >= at+int64(len(p)) {
			clear(p)
			return nil
		}
	}
	m.cached.Add(int64(len(p)))
	_, err := m.file.ReadAt(p, at)
	if errors.Is(err, io.EOF) {
		return fmt.Errorf("read %s: it ends before byte %d", m.file.Name(), at+int64(len(p)))
	}
	return err
}

// Write implements mirror.Image.
func (m *Image) Write(p []byte, at int64) error {
	defer m.waits.end(m.waits.begin())
	if err := m.failure(); err != nil {
		return err
	}
	m.twinning.RLock()
	defer m.twinning.RUnlock()
	if _, err := m.file.WriteAt(p, at); err != nil {
		return m.fail(err)
	}
	if twin := m.twin.Load(); twin != nil {
		if _, err := twin.WriteAt(p, at); err != nil {
			m.twin.Store(nil)
		}
	}
	m.dirty.Add(int64(len(p)))
	return nil
}

// Sync implements mirror.Image.
func (m *Image) Sync() error { return m.flush("sync", unix.Fdatasync) }

func (m *Image) flush(op string, call func(fd int) error) error {
	defer m.waits.end(m.waits.begin())
	m.syncing.Lock()
	defer m.syncing.Unlock()
	err := call(m.fd)
	for errors.Is(err, unix.EINTR) {
		err = call(m.fd)
	}
	if err != nil {
		return m.fail(fmt.Errorf("%s %s: %w", op, m.file.Name(), err))
	}
	return m.failure()
}

// Pace is to be called after reads and writes, without a lock that others need: it may wait for the disk. It keeps the next Sync
// short, and keeps the kernel from caching the image as well as the files in it.
func (m *Image) Pace() error {
	if m.dirty.Load() < dirtyMax && m.cached.Load() < cachedMax || m.dirty.Swap(0)+m.cached.Swap(0) < dirtyMax {
		return nil
	}
	defer forget(m.fd)
	return m.flush("write", func(fd int) error {
		return unix.SyncFileRange(fd, 0, 0, unix.SYNC_FILE_RANGE_WAIT_BEFORE|unix.SYNC_FILE_RANGE_WRITE)
	})
}

func forget(fd int) { _ = unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED) } // only advice

// Resize implements mirror.Image. A lack of room is no failure of the image.
func (m *Image) Resize(size int64) error {
	m.twinning.Lock()
	defer m.twinning.Unlock()
	label := m.Label()
	before := label.Size
	if label.Size = size; size < before {
		m.twin.Store(nil)
		if err := m.Relabel(label); err != nil {
			return err
		}
		return m.file.Truncate(size)
	}
	// Syncs go through flush, since this one could be the call that hears of a failed write.
	var lack error
	err := m.flush("sync", func(fd int) error {
		if lack = m.file.Truncate(before); lack == nil { // a crash may have left data beyond it
			lack = m.store.reserve(m.file, before, size)
		}
		return unix.Fsync(fd)
	})
	if err != nil {
		return err
	}
	if lack != nil {
		return errors.Join(lack, m.file.Truncate(before))
	}
	return m.Relabel(label)
}
