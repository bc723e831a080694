package runtime

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// Ownership is the mode of a file, as chmod(1) takes it, and its owner.
type Ownership struct{ Mode, UID, GID uint32 }

// give applies it to a new directory. Without the right to give files away, the directory is opened to all instead.
func (o Ownership) give(dir *os.File) error {
	fd := int(dir.Fd())
	switch err := unix.Fchown(fd, int(o.UID), int(o.GID)); {
	case errors.Is(err, unix.EPERM), errors.Is(err, unix.EINVAL): // EINVAL: the user namespace has no such ID
		if o.UID != 0 || o.GID != 0 {
			o.Mode |= 0o777
		}
	case err != nil:
		return err
	}
	return unix.Fchmod(fd, o.Mode)
}

func (o Ownership) givePath(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(o.give(dir), dir.Close())
}

// MakeEmpty makes dir the directory of an emptyDir, for a pod with an FSGroup or none. It may be repeated, also after a
// reboot, and then leaves alone the mode that a program has chosen. See MountMemory for memory and run.
func (v *Volume) MakeEmpty(dir, memory, run string, group *int64) error {
	top := Ownership{Mode: 0o777}
	switch {
	case v.Top != nil:
		top = *v.Top
	case v.Memory:
		top.Mode |= unix.S_ISVTX
	}
	if group != nil {
		top.Mode, top.GID = top.Mode|sharedDir, uint32(*group)
	}
	if v.Memory {
		return mountMemory(dir, memory, run, v.Name, v.Limit, top)
	}
	if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	fresh := filepath.Join(filepath.Dir(dir), newFile) // so that a crash leaves none with the wrong mode
	if err := os.MkdirAll(fresh, 0o700); err != nil {
		return err
	}
	if err := top.givePath(fresh); err != nil {
		return err
	}
	return os.Rename(fresh, dir)
}

// MakeSubPath makes the missing directories of a path in a volume, with the mode and owner of the volume itself.
func MakeSubPath(volume, subPath string) error {
	root, err := os.OpenRoot(volume)
	if err != nil {
		return err
	}
	defer root.Close()
	var top unix.Stat_t
	if err := unix.Stat(volume, &top); err != nil {
		return err
	}
	path := ""
	for name := range strings.SplitSeq(filepath.Clean(subPath), "/") {
		path = filepath.Join(path, name)
		if err := root.Mkdir(path, 0o700); errors.Is(err, fs.ErrExist) {
			continue
		} else if err != nil {
			return err
		}
		dir, err := root.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY, 0)
		if err != nil {
			return err
		}
		if err := errors.Join(Ownership{top.Mode & 0o7777, top.Uid, top.Gid}.give(dir), dir.Close()); err != nil {
			return err
		}
	}
	return nil
}
