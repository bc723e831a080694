package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"holon/internal/atomicfile"
)

// partialSuffix marks a file that is not whole yet.
const partialSuffix = ".partial"

// WriteFile makes a file that only its owner can read, whole or not at all: it is
// written beside its place, synced and renamed. One writer at a time.
func WriteFile(path string, fill func(io.Writer) error) (err error) {
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s exists and is not a regular file; choose another one, or - for stdout", path)
	}
	partial := path + partialSuffix
	f, err := os.OpenFile(partial, os.O_CREATE|os.O_WRONLY|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return fmt.Errorf("another command is writing %s; wait for it, or choose another file", partial)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(partial))
		}
	}()
	if err := errors.Join(f.Truncate(0), f.Chmod(0o600)); err != nil {
		return err
	}
	out := bufio.NewWriterSize(f, 256<<10)
	if err := fill(out); err != nil {
		return err
	}
	if err = out.Flush(); err == nil {
		err = atomicfile.Commit(f, path, atomicfile.Whole)
	}
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", partial, err)
	}
	return atomicfile.TrySyncDir(os.Open(filepath.Dir(path)))
}
