package image

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"holon/node/disk"
)

// A failed image takes no write, so its disk has all that was synced before the failure and any part of the rest: what a power cut
// leaves. Only the kernel's cache may have more, since it keeps the pages that it could not write. Revive drops those.

const (
	// reviveRoom is what a disk that was full has to have free again.
	reviveRoom = 16 << 20
	probeBytes = 16 << 20
)

// LackedRoom reports whether an image has failed because its disk was full, which casts no doubt on the disk.
func LackedRoom(label disk.Label) bool {
	return strings.Contains(label.Failed, unix.ENOSPC.Error()) || strings.Contains(label.Failed, unix.EDQUOT.Error())
}

// Probe reads the next part of an image from its disk, and returns where that ends.
func (s Store) Probe(volume string, from int64) (end int64, err error) {
	f, err := os.Open(s.File(volume))
	if err != nil {
		return from, err
	}
	defer f.Close()
	forget(int(f.Fd()))
	if from, err = unix.Seek(int(f.Fd()), from, unix.SEEK_DATA); errors.Is(err, unix.ENXIO) {
		return 1 << 62, nil
	} else if err != nil {
		return 0, &os.PathError{Op: "read", Path: f.Name(), Err: err}
	}
	_, err = io.Copy(io.Discard, io.NewSectionReader(f, from, probeBytes))
	return from + probeBytes, err
}

// Revive takes the failure out of the label of an image that is not open, if its disk works again. With anew, the image gets another ID.
func (s Store) Revive(volume, mark string, failed disk.Label, anew bool) error {
	if LackedRoom(failed) && s.available() < min(reviveRoom, failed.Size) {
		return fmt.Errorf("%s is still full", string(s))
	}
	f, err := openLocked(s.File(volume), 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Sync(); err != nil {
		return err
	}
	forget(int(f.Fd()))
	labels, err := os.OpenFile(filepath.Join(s.dir(volume), labelName), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer labels.Close()
	label, err := loadLabel(labels, volume)
	if err != nil {
		return err
	}
	if info, err := f.Stat(); err != nil || info.Size() < label.Size {
		return errors.Join(errors.New("what it has lost does not come back"), err)
	}
	if label.Failed, label.Activity = "", ""; anew {
		label.ID = newID()
	}
	if err := storeLabel(labels, volume, label); err != nil {
		return err
	}
	if err := os.Remove(markFile(mark, failed)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
