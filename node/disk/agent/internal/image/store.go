package image

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"holon/internal/atomicfile"
	"holon/node/disk"
	"holon/node/internal/lib/reserve"
)

// Store is the directory that has a directory for each image.
type Store string

// Names that begin with a dot are no volumes.
const (
	fileName   = "image"
	gonePrefix = ".gone-"
	lockName   = ".room" // an empty file, locked while room is taken
)

func (s Store) dir(name string) string { return filepath.Join(string(s), name) }

// File is the path of the file system in an image or draft.
func (s Store) File(name string) string { return filepath.Join(s.dir(name), fileName) }

// Has reports whether an image or draft is there, or may be.
func (s Store) Has(name string) bool {
	_, err := os.Lstat(s.dir(name))
	return !errors.Is(err, fs.ErrNotExist)
}

// List names the volumes.
func (s Store) List() ([]string, error) {
	return s.names(func(name string) bool { return !strings.HasPrefix(name, ".") && name != "lost+found" })
}

func (s Store) names(wanted func(string) bool) (names []string, err error) {
	entries, err := os.ReadDir(string(s))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if e.IsDir() && wanted(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// Free is how many bytes further images may take.
func (s Store) Free() int64 {
	var st unix.Statfs_t
	if unix.Statfs(string(s), &st) != nil && unix.Statfs(filepath.Dir(string(s)), &st) != nil {
		return 0
	}
	unit := uint64(st.Frsize)
	return reserve.Spendable(int64(st.Bavail*unit)-s.owed(), int64(st.Blocks*unit))
}

// reserve gives a file all its blocks. A sparse image would fail a write while its file system shows room.
func (s Store) reserve(f *os.File, from, size int64) error {
	// The daemon and each volume of the disk process come here, and two must not be given the same room.
	turn, err := os.OpenFile(s.dir(lockName), os.O_RDONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer turn.Close()
	for err = unix.EINTR; errors.Is(err, unix.EINTR); {
		err = unix.Flock(int(turn.Fd()), unix.LOCK_EX)
	}
	if err != nil {
		return fmt.Errorf("lock %s: %w", turn.Name(), err)
	}
	defer unix.Flock(int(turn.Fd()), unix.LOCK_UN) //nolint:errcheck // a child that is just being forked would keep it past the close
	if free := s.Free(); size-from > free {
		return fmt.Errorf("%w: %d MiB are needed, and %s can spare %d MiB", unix.ENOSPC, (size-from)>>20, string(s), free>>20)
	}
	return allocate(f, size)
}

func allocate(f *os.File, size int64) error {
	err := error(unix.EINTR)
	for errors.Is(err, unix.EINTR) {
		err = unix.Fallocate(int(f.Fd()), 0, 0, size)
	}
	if err != nil {
		return fmt.Errorf("reserve %d MiB for %s: %w", size>>20, f.Name(), err)
	}
	return nil
}

// Draft makes an image under a name that begins with prefix, for Adopt. write, unless it is nil, fills the file: it is given a
// locked descriptor, and Draft waits until all copies of that are closed. Without write, the image is Inconsistent.
func (s Store) Draft(prefix, volume string, size int64, write func(*os.File) error) (draft string, err error) {
	draft = prefix + newID()
	if err := os.MkdirAll(s.dir(draft), 0o700); err != nil {
		return "", err
	}
	if err := s.fill(draft, volume, size, write); err != nil {
		return "", errors.Join(err, s.Remove(draft), s.Sweep())
	}
	return draft, nil
}

func (s Store) fill(draft, volume string, size int64, write func(*os.File) error) error {
	if err := writeInPlace(s.dir(draft)); err != nil {
		return err
	}
	f, err := openLocked(s.File(draft), os.O_CREATE)
	if err != nil {
		return err
	}
	if err = s.reserve(f, 0, size); err == nil && write != nil {
		err = write(f)
	}
	if f.Close(); err != nil {
		return err
	}
	if f, err = openLocked(s.File(draft), 0); err != nil {
		return err
	}
	defer f.Close()
	if err := errors.Join(allocate(f, size), f.Sync()); err != nil { // again: mkfs and loop devices punch holes
		return err
	}
	forget(int(f.Fd()))
	labels, err := os.OpenFile(filepath.Join(s.dir(draft), labelName), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer labels.Close()
	if err := storeLabel(labels, volume, disk.Label{ID: newID(), Size: size, Inconsistent: write == nil}); err != nil {
		return err
	}
	return errors.Join(atomicfile.SyncDir(s.dir(draft)), atomicfile.SyncDir(filepath.Dir(string(s))))
}

// Adopt durably gives a draft the name of its volume. It fails with fs.ErrExist if there is such an image.
func (s Store) Adopt(draft, volume string) error {
	if err := os.Rename(s.dir(draft), s.dir(volume)); err != nil { // never replaces a directory
		return err
	}
	return atomicfile.SyncDir(string(s))
}

// Rename makes an image that is not open the first of another volume.
func (s Store) Rename(from, to string) error {
	if s.Has(to) {
		return fs.ErrExist
	}
	labels, err := os.OpenFile(filepath.Join(s.dir(from), labelName), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer labels.Close()
	label, err := loadLabel(labels, from)
	if err != nil {
		return err
	}
	if !label.Usable() {
		return ErrUnusable
	}
	if err := writeSlot(labels, 0, encodeSlot(to, disk.Label{ID: newID(), Size: label.Size})); err != nil {
		return err
	}
	return s.Adopt(from, to)
}

// ErrUnusable refuses to make a volume of an image that holds none.
var ErrUnusable = errors.New("the image is incomplete or has failed, so it holds no state that its volume ever had")

// Remove takes an image or draft away in one durable step. Sweep frees its space. One that is missing is no error.
func (s Store) Remove(name string) error {
	err := s.Adopt(name, gonePrefix+newID())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// RemoveDrafts removes those with a prefix.
func (s Store) RemoveDrafts(prefix string) error {
	drafts, err := s.names(func(name string) bool { return strings.HasPrefix(name, prefix) })
	for _, name := range drafts {
		err = errors.Join(err, s.Remove(name))
	}
	return errors.Join(err, s.Sweep())
}

// Sweep deletes what has been removed.
func (s Store) Sweep() error {
	gone, err := s.names(func(name string) bool { return strings.HasPrefix(name, gonePrefix) })
	for _, name := range gone {
		err = errors.Join(err, os.RemoveAll(s.dir(name)))
	}
	return err
}
