// Package atomicfile replaces a file whole or not at all: it writes a draft beside it, and renames that. The shim of every
// container links it, so it imports next to nothing.
package atomicfile

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// Durability says what a file must survive.
type Durability uint8

const (
	// Durable: after a power cut the file has the new content.
	Durable Durability = iota
	// Whole: after a power cut it has the old content or the new. That saves syncing the directory.
	Whole
	// Volatile: it survives the crash of any process, but not a power cut. Nothing is synced.
	Volatile
)

// Options say how a file is replaced. With none it is durable, and only its owner can read it.
type Options struct {
	Keep Durability
	Mode fs.FileMode // whatever the umask is
	// Draft names the new file until it is complete; the default is ".NAME-*". A crash may leave it behind. A * stands for
	// random digits. Without one the next draft takes its place, but there must be one writer at a time.
	Draft string
}

// Write replaces a file by data.
func Write(path string, data []byte, o Options) error {
	return Replace(path, o, func(f *os.File) error {
		_, err := f.Write(data)
		return err
	})
}

// Replace replaces a file by what fill writes. If that fails, the file is as before and the draft is gone.
func Replace(path string, o Options, fill func(*os.File) error) error {
	f, err := create(filepath.Dir(path), cmp.Or(o.Draft, "."+filepath.Base(path)+"-*"))
	if err != nil {
		return err
	}
	if err = fill(f); err == nil && o.Mode != 0 {
		err = f.Chmod(o.Mode)
	}
	if err == nil {
		err = Commit(f, path, o.Keep)
	}
	if err != nil {
		f.Close()
		os.Remove(f.Name())
	}
	return err
}

func create(dir, draft string) (*os.File, error) {
	if strings.Contains(draft, "*") {
		return os.CreateTemp(dir, draft)
	}
	return os.OpenFile(filepath.Join(dir, draft), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
}

// Commit closes a complete draft and puts it in a file's place. It is for callers that open the draft themselves.
func Commit(draft *os.File, path string, keep Durability) (err error) {
	if keep != Volatile {
		err = draft.Sync()
	}
	if err = errors.Join(err, draft.Close()); err != nil {
		return err
	}
	if err = os.Rename(draft.Name(), path); err != nil || keep != Durable {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir makes the names in a directory durable.
func SyncDir(path string) error { return syncOpened(os.Open(path)) }

// TrySyncDir is SyncDir for a place that the user has chosen, where it is no error that the file system cannot do it, as some
// shares cannot. It takes the results of os.Open or os.Root.Open.
func TrySyncDir(dir *os.File, err error) error {
	if err = syncOpened(dir, err); dir != nil && (errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENOTSUP)) {
		return nil
	}
	return err
}

func syncOpened(dir *os.File, err error) error {
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
