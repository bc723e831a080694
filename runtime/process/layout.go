package process

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"holon/runtime"
	"holon/runtime/process/statefile"
)

// Names in the state directory; see the package comment.
const (
	podFile    = "pod.json"
	lockFile   = "lock"
	shimFile   = "shim.err"
	failedFile = "failed"
	oldPrefix  = ".old-" // being removed
)

func shimDir(dir string) string                  { return filepath.Join(dir, "shim") }
func podsDir(dir string) string                  { return filepath.Join(dir, "pods") }
func podDir(dir string, id runtime.RunID) string { return filepath.Join(dir, "pods", string(id)) }
func volumeDir(pod, name string) string          { return filepath.Join(pod, "volumes", name) }
func containerDir(pod, name string) string       { return filepath.Join(pod, "containers", name) }
func workDir(pod, name string) string            { return filepath.Join(containerDir(pod, name), "dir") }
func attemptDir(pod, name string, n int) string {
	return filepath.Join(containerDir(pod, name), strconv.Itoa(n))
}

// Names become parts of paths and of control groups.
var (
	runIDRE = regexp.MustCompile(`^[a-z0-9]{1,32}$`)
	nameRE  = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,252}$`)
)

// podRecord is pod.json. Volumes hold no data: it is in the volume directories.
type podRecord struct {
	Version int // statefile.Version; 0 is 1
	Spec    runtime.Spec
	IP      string
}

func (p *podRecord) FileVersion() *int { return &p.Version }

// removeDir makes a directory vanish in one step, then removes it.
func removeDir(path string) error {
	if err := runtime.UnmountIn(path); err != nil {
		return err // and it is still where a second try looks
	}
	grave := filepath.Join(filepath.Dir(path), oldPrefix+rand.Text())
	if err := os.Rename(path, grave); err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}
	return runtime.RemoveAll(grave)
}

// locked reports whether somebody holds the lock of an attempt.
func locked(dir string) bool {
	f, err := os.Open(filepath.Join(dir, lockFile))
	if err != nil {
		return false
	}
	defer f.Close()
	return unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) != nil
}

// takeLock makes the lock of an attempt and holds it until the last copy of
// the returned file is closed, in this process or in a child.
func takeLock(dir string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		f.Close()
		return nil, fmt.Errorf("lock %s: %w", dir, err)
	}
	return f, nil
}

// attempts returns the attempt numbers in a container's directory, ascending.
func attempts(dir string) ([]int, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var out []int
	for _, e := range entries {
		if n, err := strconv.Atoi(e.Name()); err == nil {
			out = append(out, n)
		}
	}
	slices.Sort(out)
	return out, nil
}

// sweep removes what a crash left half-made or half-removed in a directory.
// What somebody else is making right now has its lock held and is left alone.
func sweep(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return ignoreMissing(err)
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		stale := strings.HasPrefix(e.Name(), oldPrefix) || strings.HasPrefix(e.Name(), statefile.NewPrefix)
		if stale && !locked(path) {
			err = errors.Join(err, runtime.RemoveAll(path))
		}
	}
	return err
}

// diskError turns an error of the state directory into one for the operator.
func diskError(op, dir string, err error) error {
	if err == nil {
		return nil
	}
	e := &runtime.Error{Kind: runtime.Failed, Op: op, Err: err}
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		e.Kind, e.Next = runtime.Unavailable, "free some space on the file system of "+dir
	case errors.Is(err, syscall.EROFS):
		e.Kind, e.Next = runtime.Unavailable, "remount the file system of "+dir+" writable"
	case errors.Is(err, fs.ErrPermission):
		e.Kind, e.Next = runtime.Unavailable, "let holon's user write to "+dir
	case errors.Is(err, syscall.EIO):
		e.Kind, e.Next = runtime.Unavailable, "check the disk under "+dir
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		e.Kind, e.Next = runtime.Unavailable, "raise the limit for open files (ulimit -n)"
	case errors.Is(err, syscall.ENOMEM), errors.Is(err, syscall.EAGAIN):
		e.Kind, e.Next = runtime.OutOfMemory, "free memory or processes on this host"
	}
	return e
}
