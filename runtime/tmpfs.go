package runtime

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// MountMemory makes dir a directory in memory with room for limit bytes, half of the
// host's memory if that is 0. It may be repeated, also after a reboot. Where mounting is
// not allowed it is a link to memory that is there, without a limit; on disk if there is
// none.
func MountMemory(dir, memory, run, volume string, limit int64) error {
	return (&Volume{Name: volume, Memory: true, Limit: limit}).MakeEmpty(dir, memory, run, nil)
}

func mountMemory(dir, memory, run, volume string, limit int64, top Ownership) error {
	link := func() error {
		if err := LinkToMemory(dir, memory, run, volume); err != nil {
			return err
		}
		return top.givePath(dir)
	}
	if info, err := os.Lstat(dir); err == nil && info.Mode().Type() == fs.ModeSymlink {
		if _, err := os.Stat(dir); err == nil {
			return nil
		}
		return link()
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	if mounted, err := isMount(dir); err != nil || mounted {
		return err
	}
	options := fmt.Sprintf("mode=%o,uid=%d,gid=%d", top.Mode, top.UID, top.GID)
	if limit > 0 {
		options += fmt.Sprintf(",size=%d", limit)
	}
	err := unix.Mount("tmpfs", dir, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, options)
	if errors.Is(err, unix.EPERM) {
		if memory == "" {
			return top.givePath(dir)
		}
		if err = os.Remove(dir); err == nil {
			err = link()
		}
	}
	if err != nil {
		return fmt.Errorf("create volume %s in memory: %w", volume, err)
	}
	return nil
}

// isMount reports whether a directory is on another file system than the one above it.
func isMount(path string) (bool, error) {
	own, err := os.Lstat(path)
	if err != nil {
		return false, err
	}
	above, err := os.Stat(filepath.Dir(path))
	if err != nil {
		return false, err
	}
	a, aok := own.Sys().(*syscall.Stat_t)
	b, bok := above.Sys().(*syscall.Stat_t)
	return aok && bok && a.Dev != b.Dev, nil
}
