package tree

import (
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"holon/node/internal/lib/reserve"
)

// ErrFull means that the disk is full, or that writing more would leave the node too little of it.
var ErrFull = errors.New("the disk is full")

var errSync = errors.New("sync to disk")

const (
	// checkEvery is how many bytes are written between two looks at the free space.
	checkEvery = 4 << 20
	// unsyncedMax bounds the files that are kept open to be synced one by one.
	unsyncedMax = 128
)

// A disk watches the free space of a Writer's file system, and makes its changes durable.
//
// A sync covers only the changed files if those are few, so that the last pass of a move does not wait for other programs'
// writes. In a directory that had content, the first one covers the whole file system, and so what an interrupted Writer left.
type disk struct {
	top       *os.File // syncfs reports the errors since this was opened
	unchecked int64
	whole     bool // all of it may be used
	syncAll   bool
	unsynced  []*os.File
}

func openDisk(sys system, top int) (*disk, error) {
	f, err := reopen(sys, top, ".", unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return nil, err
	}
	_, err = f.Readdirnames(1)
	return &disk{top: f, syncAll: !errors.Is(err, io.EOF)}, nil
}

// use is called before n bytes are written.
func (d *disk) use(n int64) error {
	if d.unchecked += n; d.unchecked < checkEvery || d.whole {
		return nil
	}
	var st unix.Statfs_t
	if err := unix.Fstatfs(int(d.top.Fd()), &st); err != nil {
		return err
	}
	unit := uint64(st.Frsize)
	if free, kept := int64(st.Bavail*unit), reserve.Lasting(int64(st.Blocks*unit)); free < kept {
		return fmt.Errorf("%w: %d MiB are left, and the node keeps %d MiB for itself; free some space and try again", ErrFull, free>>20, kept>>20)
	}
	d.unchecked = 0
	return nil
}

// syncLater notes a changed file. It reports whether it has opened the file, which it then closes, too.
func (d *disk) syncLater(open func() (*os.File, error)) bool {
	if !d.syncAll && len(d.unsynced) < unsyncedMax {
		if f, err := open(); err == nil {
			d.unsynced = append(d.unsynced, f)
			return true
		}
	}
	d.syncAll = true
	return false
}

// syncAllLater notes a change that fsync cannot reach, such as to a symbolic link.
func (d *disk) syncAllLater() { d.syncAll = true }

func (d *disk) sync() (err error) {
	if d.syncAll {
		err = unix.Syncfs(int(d.top.Fd()))
	}
	for _, f := range d.unsynced {
		_ = unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE) // all at once; Sync reports errors
	}
	for _, f := range d.unsynced {
		err = errors.Join(err, f.Sync(), f.Close())
	}
	d.unsynced, d.syncAll = nil, err != nil
	if err != nil {
		return fmt.Errorf("%w: %w", errSync, err)
	}
	return nil
}

func (d *disk) close() {
	for _, f := range d.unsynced {
		f.Close()
	}
	d.top.Close()
}
