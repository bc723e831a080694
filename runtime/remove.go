package runtime

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"syscall"
	"time"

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
	said, failed := removeAsMappedRoot(path)
	if failed != nil {
		return fmt.Errorf("%w (unshare: %w: %s); if a rootless container wrote it, run 'podman unshare rm -rf %s'", err, failed, bytes.TrimSpace(said), path)
	}
	return nil
}

// outputPatience is how long the output of unshare may stay open after it has exited.
const outputPatience = time.Second

// removeAsMappedRoot removes what the users of a rootless container have written. That belongs to subordinate IDs, which this user
// commands only in a namespace that maps them.
func removeAsMappedRoot(path string) (said []byte, err error) {
	cmd := exec.Command("unshare", "--map-auto", "--map-root-user", "rm", "-rf", "--one-file-system", "--", path)
	// Where the kernel refuses the namespace, unshare leaves a child behind that holds its output for ever.
	cmd.WaitDelay, cmd.SysProcAttr = outputPatience, &syscall.SysProcAttr{Setpgid: true}
	if said, err = cmd.CombinedOutput(); err != nil && cmd.Process != nil {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // usually nobody is left
	}
	return said, err
}

// UnmountIn unmounts whatever is mounted at or below a directory.
func UnmountIn(dir string) error { return unmount.Below(dir) }
