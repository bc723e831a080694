package image

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"holon/internal/atomicfile"
)

// btrfs writes each change of a file to new blocks, so fallocate reserves only the first write. A file with the attribute NOCOW is
// overwritten in place, but only an empty one can get it. New images have it from the start. One that lacks it, because an earlier
// release made it or cp has moved it, is copied into a twin that has it, while it is in use.
const (
	compressFlag, noCOWFlag = 0x4, 0x800000 // FS_COMPR_FL, FS_NOCOW_FL

	twinName = "image.new"
	// twinRetry is the pause while there is no room for a twin, or another image of the store has its turn.
	twinRetry = 30 * time.Second
	twinPiece = 1 << 20
)

// copiesOnWrite reports whether a file is on btrfs, and lacks NOCOW.
func copiesOnWrite(f *os.File) bool {
	var st unix.Statfs_t
	if unix.Fstatfs(int(f.Fd()), &st) != nil || uint32(st.Type) != unix.BTRFS_SUPER_MAGIC {
		return false
	}
	flags, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS)
	return err == nil && flags&noCOWFlag == 0
}

// writeInPlace gives NOCOW to the files that are made in a directory from now on.
func writeInPlace(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	if !copiesOnWrite(f) {
		return nil
	}
	flags, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, int(flags&^compressFlag|noCOWFlag)) // the two exclude each other
	}
	if err != nil {
		return &os.PathError{Op: "chattr +C", Path: dir, Err: err}
	}
	return nil
}

func (s Store) twinFile(volume string) string { return filepath.Join(s.dir(volume), twinName) }

// Reserve gives an image the room that it should have had from the start, as far as the disk allows. That goes on in the background
// until Close. Further calls do nothing.
func (m *Image) Reserve() {
	m.reserveOnce.Do(func() {
		m.reserving.Go(func() {
			for m.failure() == nil && m.reserve() != nil {
				select {
				case <-m.closing:
					return
				case <-time.After(twinRetry):
				}
			}
		})
	})
}

func (m *Image) reserve() error {
	if copiesOnWrite(m.file) {
		return m.replaceByTwin()
	}
	m.twinning.RLock() // against Resize
	defer m.twinning.RUnlock()
	switch holes := holesOf(m.file.Name()); {
	case holes == 0 || m.store.neverReserves() != "":
		return nil
	case m.store.Free() == 0: // which counts the holes as taken
		return unix.ENOSPC
	}
	return allocate(m.file, m.Label().Size) // cp has made it sparse
}

var errTwinGivenUp = errors.New("the image was closed or resized, or its twin has refused a write")

// replaceByTwin changes nothing if it fails, unless the image has failed.
func (m *Image) replaceByTwin() error {
	turn, err := os.Open(string(m.store))
	if err != nil {
		return err
	}
	defer turn.Close()
	if err := unix.Flock(int(turn.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return err
	}
	if err := writeInPlace(m.store.dir(m.volume)); err != nil {
		return err
	}
	twin, err := openLocked(m.store.twinFile(m.volume), os.O_CREATE|os.O_EXCL)
	if err != nil {
		return err
	}
	defer func() {
		m.twinning.Lock()
		m.twin.Store(nil)
		m.twinning.Unlock()
		os.Remove(twin.Name())
		twin.Close()
	}()
	size := m.Label().Size
	if err := m.store.reserve(twin, 0, size); err != nil {
		return err
	}
	m.twin.Store(twin)
	piece, zeros := make([]byte, twinPiece), make([]byte, twinPiece)
	for at := int64(0); at < size; at += twinPiece {
		if err := m.copyToTwin(twin, piece[:min(twinPiece, size-at)], zeros, at); err != nil {
			return err
		}
		if at%dirtyMax == 0 {
			if err := errors.Join(unix.SyncFileRange(int(twin.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WAIT_BEFORE|unix.SYNC_FILE_RANGE_WRITE), m.Pace()); err != nil {
				return err
			}
			forget(int(twin.Fd()))
		}
	}
	if err := twin.Sync(); err != nil { // so that the sync for which writes wait is short
		return err
	}
	return m.swap(twin, size)
}

func (m *Image) copyToTwin(twin *os.File, piece, zeros []byte, at int64) error {
	m.twinning.Lock()
	defer m.twinning.Unlock()
	select {
	case <-m.closing:
		return errTwinGivenUp
	default:
	}
	if m.twin.Load() == nil {
		return errTwinGivenUp
	}
	if err := m.Read(piece, at); err != nil || bytes.Equal(piece, zeros[:len(piece)]) {
		return err
	}
	_, err := twin.WriteAt(piece, at)
	return err
}

// swap puts the twin under the image's name and descriptor. Both files are synced and equal meanwhile, so a power cut may leave either.
func (m *Image) swap(twin *os.File, size int64) error {
	m.twinning.Lock()
	defer m.twinning.Unlock()
	if m.twin.Swap(nil) == nil || m.Label().Size != size {
		return errTwinGivenUp
	}
	if err := errors.Join(m.Sync(), os.Chtimes(twin.Name(), time.Time{}, m.Written()), twin.Sync()); err != nil {
		return err
	}
	if err := os.Rename(twin.Name(), m.file.Name()); err != nil {
		return err
	}
	if err := errors.Join(unix.Dup3(int(twin.Fd()), m.fd, unix.O_CLOEXEC), atomicfile.SyncDir(m.store.dir(m.volume))); err != nil {
		return m.fail(err)
	}
	return nil
}
