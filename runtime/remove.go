package runtime

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"holon/internal/userns"
	"holon/runtime/unmount"
)

// RemoveAll removes a directory that holon made, but never what is mounted there. See unmount.RemoveAll.
func RemoveAll(path string) error {
	if err := unmount.Below(path); err != nil {
		return err
	}
	err := os.RemoveAll(path)
	if !errors.Is(err, fs.ErrPermission) || os.Geteuid() == 0 {
		return err
	}
	if failed := userns.Run("rm", "-rf", "--one-file-system", "--", path); failed != nil {
		return fmt.Errorf("%w (in a user namespace: %w); if a rootless container wrote it, run 'podman unshare rm -rf %s'", err, failed, path)
	}
	return nil
}

// UnmountIn unmounts whatever is mounted at or below a directory.
func UnmountIn(dir string) error { return unmount.Below(dir) }
