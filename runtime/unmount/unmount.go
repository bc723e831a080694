// Package unmount removes directories without touching what is mounted in them. It is apart from package runtime so that the
// shim need not import that.
package unmount

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// RemoveAll removes a directory that holon made, with all in it, but never what is mounted
// there: that is somebody's disk, or a directory of the host. It is unmounted first, and
// where that is not allowed, nothing is removed.
func RemoveAll(path string) error {
	if err := Below(path); err != nil {
		return err
	}
	return os.RemoveAll(path)
}

// roundsMax bounds how often Below looks again: what a mount hid comes to light, and
// a program may be mounting still.
const roundsMax = 8

// Below unmounts whatever is mounted at or below a directory.
func Below(dir string) error {
	above, err := filepath.EvalSymlinks(filepath.Dir(dir)) // the kernel knows real paths only
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	below := mountinfo.PrefixFilter(filepath.Join(above, filepath.Base(dir)))
	for round := 0; ; round++ {
		found, listErr := mountinfo.GetMounts(below)
		if listErr != nil || len(found) == 0 {
			return listErr
		}
		newest := found[len(found)-1].Mountpoint
		if round == roundsMax {
			return fmt.Errorf("%s cannot be unmounted, so it was not removed: %w; unmount it by hand", newest, err)
		}
		err = nil
		for i := range found {
			point := found[len(found)-1-i].Mountpoint
			err = errors.Join(err, unix.Unmount(point, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW))
		}
	}
}
