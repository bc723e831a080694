package runtime

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"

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
	// What the users of a rootless container write belongs to subordinate IDs, which this user commands only in a namespace that maps them.
	said, failed := exec.Command("unshare", "--map-auto", "--map-root-user", "rm", "-rf", "--one-file-system", "--", path).CombinedOutput()
	if failed != nil {
		return fmt.Errorf("%w (unshare: %w: %s); if a rootless container wrote it, run 'podman unshare rm -rf %s'", err, failed, bytes.TrimSpace(said), path)
	}
	return nil
}

// UnmountIn unmounts whatever is mounted at or below a directory.
func UnmountIn(dir string) error { return unmount.Below(dir) }
