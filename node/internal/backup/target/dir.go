package target

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"golang.org/x/sys/unix"

	"holon/internal/atomicfile"
	"holon/node/internal/lib/reserve"
)

// Dir returns a directory of this machine as a target. The first write makes
// the directory. No name and no symbolic link leads out of it.
func Dir(path string) Target { return directory(path) }

type directory string

// within runs one request. The directory is opened anew for each, so that a
// disk can be unmounted between two backups.
func (d directory) within(ctx context.Context, name string, size int, do func(*os.Root) error) error {
	if err := errors.Join(context.Cause(ctx), checkRequest(name, size)); err != nil {
		return err
	}
	root, err := os.OpenRoot(string(d))
	if err == nil {
		defer root.Close()
		err = do(root)
	}
	return d.explain(err)
}

func (d directory) explain(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT):
		return fmt.Errorf("%s: %w", d, ErrFull)
	case errors.Is(err, fs.ErrPermission), errors.Is(err, unix.EROFS), errors.Is(err, unix.ENOTDIR):
		return fmt.Errorf("%s: %w: %v; choose a directory that holon may read and write", d, ErrRefused, err)
	}
	return fmt.Errorf("%s: %w", d, err)
}

func (d directory) Put(ctx context.Context, name string, data []byte) error {
	return d.write(ctx, name, data, (*os.Root).Rename)
}

func (d directory) Create(ctx context.Context, name string, data []byte) error {
	return d.write(ctx, name, data, func(root *os.Root, temporary, name string) error {
		if root.Link(temporary, name) == nil {
			return nil
		}
		if _, err := root.Lstat(name); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return root.Rename(temporary, name) // FAT and some shares have no links
	})
}

func (d directory) write(ctx context.Context, name string, data []byte, publish func(root *os.Root, temporary, name string) error) error {
	if err := makeDurably(string(d)); err != nil {
		return d.explain(err)
	}
	return d.within(ctx, name, len(data), func(root *os.Root) error {
		var disk unix.Statfs_t
		if unix.Statfs(string(d), &disk) == nil {
			free, total := disk.Bavail*uint64(disk.Bsize), disk.Blocks*uint64(disk.Bsize)
			if err := cmp.Or(checkReserve(name, len(data), int64(free), int64(total)), checkRoom(len(data), free, total)); err != nil {
				return err
			}
		}
		if err := root.MkdirAll(path.Dir(name), 0o700); err != nil {
			return err
		}
		temporary := temporaryBeside(name)
		f, err := root.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		defer root.Remove(temporary) //nolint:errcheck // after a rename it is gone
		if _, err = f.Write(data); err == nil {
			err = f.Sync()
		}
		if err = errors.Join(err, f.Close()); err == nil {
			err = publish(root, temporary, name)
		}
		// Every directory above is synced: a writer that was killed may have
		// made one and not synced it. A clean one costs next to nothing.
		for dir := name; err == nil && dir != "."; {
			dir = path.Dir(dir)
			err = atomicfile.TrySyncDir(root.Open(dir))
		}
		return err
	})
}

// checkReserve keeps the packs of a repository out of the node's reserve. It holds on any disk, since subvolumes and datasets
// hide which are the same one. Locks and indexes may use the reserve, or no prune could run.
func checkReserve(name string, size int, free, total int64) error {
	folder := path.Dir(path.Dir(name)) // a pack is data/XX/ID
	if path.Base(folder) == "data" && len(path.Base(path.Dir(name))) == 2 && total > 0 && int64(size) > reserve.Spendable(free, total) {
		return fmt.Errorf("%d MiB are left, and the node keeps %d MiB free: %w", free>>20, reserve.Lasting(total)>>20, ErrFull)
	}
	return nil
}

// makeDurably makes a directory and those above it.
func makeDurably(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
		return err
	}
	if err := makeDurably(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return atomicfile.TrySyncDir(os.Open(filepath.Dir(dir)))
}

func (d directory) ReadAt(ctx context.Context, name string, buf []byte, offset int64) error {
	return d.within(ctx, name, len(buf), func(root *os.Root) error {
		f, err := root.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0) // a FIFO would block
		if err != nil {
			return err
		}
		defer f.Close()
		if _, err = f.ReadAt(buf, offset); errors.Is(err, io.EOF) {
			return fmt.Errorf("%s: %w", name, ErrShort)
		}
		return err
	})
}

func (d directory) List(ctx context.Context, dir string) (entries []Entry, err error) {
	err = d.within(ctx, orDot(dir), 0, func(root *os.Root) error {
		f, err := root.OpenFile(orDot(dir), os.O_RDONLY|unix.O_DIRECTORY, 0)
		if err != nil {
			return err
		}
		defer f.Close()
		infos, err := f.Readdir(maxEntries + 1) // leaves out what vanishes meanwhile
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		entries, err = entriesOf(infos)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return entries, err
}

func entriesOf(infos []fs.FileInfo) ([]Entry, error) {
	if len(infos) > maxEntries {
		return nil, errTooMany
	}
	entries := make([]Entry, len(infos))
	for i, info := range infos {
		entries[i] = Entry{Name: info.Name(), Dir: info.IsDir(), Size: info.Size(), Time: info.ModTime()}
	}
	return entries, nil
}

// Remove is durable too: an index that came back after a power cut would name packs that are gone.
func (d directory) Remove(ctx context.Context, name string) error {
	err := d.within(ctx, name, 0, func(root *os.Root) error {
		if err := root.Remove(name); err != nil {
			return err
		}
		return atomicfile.TrySyncDir(root.Open(path.Dir(name)))
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (d directory) Close() error { return nil }
