package local

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"holon/internal/atomicfile"
)

// WriteJSON replaces a file by the JSON of value, at once: a reader sees the old
// content or the new, also after a crash.
func WriteJSON(path string, value any) error {
	var text bytes.Buffer
	out := json.NewEncoder(&text)
	out.SetIndent("", "    ")
	out.SetEscapeHTML(false)
	if err := out.Encode(value); err != nil {
		return err
	}
	return WriteFile(path, text.Bytes())
}

// WriteFile replaces a file at once; only its owner can read it.
func WriteFile(path string, data []byte) error {
	if err := atomicfile.Write(path, data, atomicfile.Options{Keep: atomicfile.Whole, Draft: "." + filepath.Base(path) + ".*"}); err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	return nil
}

func ReadJSON(path string, value any) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, value); err != nil {
		return fmt.Errorf("%s is damaged: %w", path, err)
	}
	return nil
}

// ErrLocked says that another process holds a lock.
var ErrLocked = errors.New("locked by another process")

// lockRetryInterval is how often a lock is tried that another process holds: a blocking
// flock(2) could not be interrupted.
const lockRetryInterval = 20 * time.Millisecond

// Lock takes the exclusive lock of a file, which it creates, and waits for
// it until patience is over or ctx ends. The lock ends with unlock or with the
// process. The file holds the pid of the last holder.
func Lock(ctx context.Context, path string, patience time.Duration) (unlock func(), err error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	over := time.NewTimer(patience)
	defer over.Stop()
	for {
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			break
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) && !errors.Is(err, syscall.EINTR) {
			return nil, errors.Join(err, f.Close())
		}
		select {
		case <-time.After(lockRetryInterval):
		case <-over.C:
			return nil, errors.Join(lockedBy(f), f.Close())
		case <-ctx.Done():
			return nil, errors.Join(ctx.Err(), f.Close())
		}
	}
	// The pid is a courtesy to whoever waits: nothing depends on it.
	if f.Truncate(0) == nil {
		_, _ = f.WriteAt([]byte(strconv.Itoa(os.Getpid())+"\n"), 0)
	}
	return func() { f.Close() }, nil
}

// lockedBy names the process that holds a lock, if it says so.
func lockedBy(f *os.File) error {
	text := make([]byte, 20)
	n, _ := f.ReadAt(text, 0)
	pid, err := strconv.Atoi(strings.TrimSpace(string(text[:n])))
	if err != nil {
		return ErrLocked
	}
	return fmt.Errorf("%w (pid %d); end it, or resume it if it is suspended", ErrLocked, pid)
}
