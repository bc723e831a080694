package tree

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// An Opener opens the regular file that an entry describes, even if it has been deleted or replaced since.
// It works only during the visit. The caller closes the file, and may keep it for longer.
type Opener func() (*os.File, error)

const (
	// settleTime is how old a file's last change must be before its ChangeTime is trusted.
	// Timestamps are coarse, and a write sets the time before it copies the data.
	settleTime = 2 * time.Second
	// namesBytesMax bounds the names that are held of one directory. A larger directory is read several times.
	namesBytesMax = 16 << 20
	nameOverhead  = 24 // bytes that a name takes besides its text
)

// Walk calls visit for dir and all that is below it: depth first, a directory before its content, and the names
// of a directory in byte order. visit may keep the entry, and may return fs.SkipDir for a directory.
//
// Sockets are left out, since they mean nothing without their process, and so are files that are deleted before
// their turn. Any other file that cannot be read is an error, and so is a mount point.
//
// Its memory does not grow with the number of files, except that it holds the path of a file with several
// hard links until it has seen them all.
func Walk(ctx context.Context, dir string, visit func(e *Entry, open Opener) error) error {
	return Part{}.Walk(ctx, dir, visit)
}

// Walk is the function of that name, for a part of dir.
func (p Part) Walk(ctx context.Context, dir string, visit func(e *Entry, open Opener) error) error {
	sys := newSystem()
	defer sys.close()
	w := newWalker(sys)
	w.part = p
	return w.walk(ctx, dir, visit)
}

type walker struct {
	sys        system
	namesBytes int
	settled    time.Duration // negative: no file is Stable
	visit      func(*Entry, Opener) error
	links      map[inode]*linked
	clean      cleaner // nil: no file is Stable

	part         Part
	watch        *Watch
	first, again bool // this is a walk of the watch, and which one
}

// inode identifies a file. The time tells it from a later one that reuses the number.
type inode struct {
	filesystem, number uint64
	changed            int64
}

type linked struct {
	path   string
	unseen uint64
}

func newWalker(sys system) *walker {
	return &walker{sys: sys, namesBytes: namesBytesMax, settled: settleTime, links: map[inode]*linked{}, watch: &Watch{}}
}

func (w *walker) walk(ctx context.Context, dir string, visit func(*Entry, Opener) error) error {
	top, err := openTop(dir)
	if err != nil {
		return err
	}
	defer unix.Close(top)
	if w.clean = nil; w.settled >= 0 {
		w.clean = cleanerOf(w.sys, top)
	}
	if w.first && w.clean == nil {
		w.watch.begin(top)
	}
	w.visit = visit
	return w.file(ctx, top, ".", watched{})
}

func readError(path string, err error) error { return fmt.Errorf("read %q: %w", path, err) }

func (w *walker) file(ctx context.Context, fd int, path string, at watched) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	now := time.Now()
	e, err := w.sys.describe(fd)
	if err != nil {
		return readError(path, err)
	}
	if e.Mode&fs.ModeSocket != 0 {
		return nil
	}
	e.Path = path
	e.Stable = e.Mode.IsRegular() && w.clean != nil && now.Sub(e.ChangeTime) >= w.settled
	w.watch.drain()
	e.Untouched = w.again && w.watch.untouched(w.sys, fd, e, at, w.settled)
	w.noteLink(e)

	visiting, regular, stable := true, e.Mode.IsRegular(), e.Stable
	isDir := e.Mode.IsDir()
	err = w.visit(e, func() (*os.File, error) {
		if !visiting || !regular {
			return nil, readError(path, fs.ErrInvalid)
		}
		return w.open(fd, path, stable)
	})
	visiting = false
	switch {
	case isDir && errors.Is(err, fs.SkipDir):
		return nil
	case isDir && err == nil:
		return w.directory(ctx, fd, path)
	}
	return err
}

func (w *walker) open(fd int, path string, stable bool) (*os.File, error) {
	f, err := reopen(w.sys, fd, path, unix.O_RDONLY|unix.O_NOATIME)
	if err != nil {
		return nil, readError(path, err)
	}
	if stable {
		// A store to a mapped page that is dirty already does not change the ctime. After this, the next one does.
		if err := w.clean(int(f.Fd())); err != nil {
			f.Close()
			return nil, readError(path, err)
		}
	}
	return f, nil
}

func (w *walker) noteLink(e *Entry) {
	if e.Links < 2 || e.Mode.IsDir() {
		return
	}
	key := inode{e.Filesystem, e.Inode, e.ChangeTime.UnixNano()}
	first, ok := w.links[key]
	if !ok {
		w.links[key] = &linked{e.Path, e.Links - 1}
		return
	}
	e.HardLink = first.path
	if first.unseen--; first.unseen == 0 {
		delete(w.links, key)
	}
}

func (w *walker) directory(ctx context.Context, fd int, path string) error {
	wd := w.watch.enter(fd, w.again)
	for after, more := "", true; more; {
		var names []string
		var err error
		names, more, err = namesAfter(w.sys, fd, after, w.namesBytes)
		if errors.Is(err, fs.ErrNotExist) && path != "." {
			return nil
		} else if err != nil {
			return readError(path, err)
		}
		for _, after = range names {
			if err := w.child(ctx, fd, watched{wd, after}, join(path, after)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *walker) child(ctx context.Context, dir int, at watched, path string) error {
	if !w.part.has(path) {
		return nil
	}
	fd, err := w.sys.open(dir, at.name, unix.O_PATH)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return readError(path, err)
	}
	defer unix.Close(fd)
	if err := errors.Join(checkPath(path), checkNoMount(fd)); err != nil {
		return readError(path, err)
	}
	return w.file(ctx, fd, path, at)
}

// namesAfter returns, in order, the first names of a directory that sort after a given one, as many as fit the budget.
func namesAfter(sys system, dir int, after string, budget int) (names []string, more bool, err error) {
	f, err := reopen(sys, dir, "", unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOATIME)
	if err != nil {
		return nil, false, err
	}
	defer f.Close()
	const batchSize = 1024
	size, limit := 0, "" // with more, names from limit on are left for the next call
	for {
		batch, err := f.Readdirnames(batchSize)
		for _, name := range batch {
			if name <= after || more && name >= limit {
				continue
			}
			names, size = append(names, name), size+len(name)+nameOverhead
			if size > budget && len(names) > 1 {
				slices.Sort(names)
				keep := len(names) * 3 / 4
				for _, dropped := range names[keep:] {
					size -= len(dropped) + nameOverhead
				}
				names, limit, more = names[:keep], names[keep], true
			}
		}
		if errors.Is(err, io.EOF) {
			slices.Sort(names)
			return slices.Compact(names), more, nil // a name that is made anew meanwhile can come twice
		} else if err != nil {
			return nil, false, err
		}
	}
}
