package tree

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"
)

// A change is one thing that a pod does to its volume. It may fail, as when a file is missing.
type change struct {
	Op, Path, Other string
	Offset, Length  int64
	Seed            byte
}

var changes = rapid.Custom(func(t *rapid.T) change {
	// Few names, so that changes meet. "a-" sorts between "a" and "a/" in bytes, but not in a walk.
	path := rapid.SampledFrom([]string{"a", "a-", "b\xff", "c", "a/a", "a/b", "c/a", "a/a/a"})
	size := rapid.SampledFrom([]int64{0, 1, blockSize, pieceSize - 1, pieceSize, 3*pieceSize + 5, chunkSize, chunkSize + 1, largeSize, largeSize + 7})
	return change{
		Op:   rapid.SampledFrom(strings.Fields("write write write rename rename link mkdir truncate punch zeros remove exchange symlink fifo chmod xattr sneak")).Draw(t, "op"),
		Path: path.Draw(t, "path"), Other: path.Draw(t, "other"),
		Offset: size.Draw(t, "offset"), Length: size.Draw(t, "length"), Seed: rapid.Byte().Draw(t, "seed"),
	}
})

// apply follows no link: those that it makes lead nowhere.
func (c change) apply(dir string) {
	path, other := filepath.Join(dir, c.Path), filepath.Join(dir, c.Other)
	info, err := os.Lstat(path)
	if errors.Is(err, unix.ENOTDIR) {
		return // RemoveAll would open a FIFO above it, and wait
	}
	writable := err != nil || info.Mode().IsRegular()
	switch {
	case c.Op == "write" && writable:
		os.MkdirAll(filepath.Dir(path), 0o755)
		writeAt(path, c.Offset, random(c.Seed, int(c.Length)))
	case c.Op == "zeros" && writable:
		writeAt(path, c.Offset, make([]byte, c.Length))
	case c.Op == "sneak" && writable && err == nil: // only the ctime tells
		writeAt(path, 0, random(c.Seed, int(min(info.Size(), c.Length))))
		os.Chtimes(path, time.Time{}, info.ModTime())
	case c.Op == "punch" && writable:
		if f, err := os.OpenFile(path, os.O_WRONLY, 0); err == nil {
			unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, c.Offset, c.Length)
			f.Close()
		}
	case c.Op == "truncate":
		os.Truncate(path, c.Offset)
	case c.Op == "rename":
		unix.Rename(path, other)
	case c.Op == "exchange":
		unix.Renameat2(unix.AT_FDCWD, path, unix.AT_FDCWD, other, unix.RENAME_EXCHANGE)
	case c.Op == "link" && path != other:
		os.Remove(other)
		os.Link(path, other)
	case c.Op == "chmod":
		os.Chmod(path, 0o700|fs.FileMode(c.Seed&0o77))
	case c.Op == "xattr" && c.Seed%3 == 0:
		unix.Lremovexattr(path, "user.x")
	case c.Op == "xattr":
		unix.Lsetxattr(path, "user.x", []byte{c.Seed}, 0)
	case c.Op == "remove":
		os.RemoveAll(path)
	case c.Op == "mkdir":
		os.Remove(path)
		os.Mkdir(path, 0o755)
	case c.Op == "symlink":
		os.RemoveAll(path)
		os.Symlink("no/where/"+c.Other, path)
	case c.Op == "fifo":
		os.RemoveAll(path)
		unix.Mkfifo(path, 0o600)
	}
}

// beginning gives the first changes something to act on.
var beginning = []change{
	{Op: "write", Path: "a/a", Length: pieceSize + 1}, {Op: "link", Path: "a/a", Other: "a-"},
	{Op: "write", Path: "a/b", Offset: largeSize, Length: 1}, {Op: "write", Path: "c", Length: largeSize},
}

// A round is a pass with what happens before it and during it.
type round struct {
	Before, During []change
	Settle         bool
	CutAfter       int // bytes after which a stream before this pass breaks; 0: the stream goes on
}

var rounds = rapid.Custom(func(t *rapid.T) round {
	return round{
		Before: rapid.SliceOfN(changes, 3, 12).Draw(t, "before"), During: rapid.SliceOfN(changes, 0, 6).Draw(t, "during"),
		Settle:   rapid.IntRange(0, 3).Draw(t, "settle") == 0,
		CutAfter: rapid.SampledFrom([]int{0, 0, 0, 0, 0, 10, 100, 200, 400, 20_000, 600_000}).Draw(t, "cut"),
	}
})

// TestACopyEndsUpEqual changes a tree between passes and during them, and breaks streams.
func TestACopyEndsUpEqual(t *testing.T) {
	disk, _ := ownDisk(t)
	from, to := pair(t, disk)
	rapid.Check(t, func(rt *rapid.T) {
		t := propertyT{t, rt}
		must(t, os.RemoveAll(from), os.RemoveAll(to))
		pair(t, disk)
		for _, c := range beginning {
			c.apply(from)
		}
		l := connect(t, from, to)
		all := rapid.SliceOfN(rounds, 2, 6).Draw(rt, "rounds")
		for i, r := range all {
			for _, c := range r.Before {
				c.apply(from)
			}
			if r.CutAfter > 0 {
				l.hangUp()
				l = connectUntil(t, from, to, r.CutAfter)
				l.Pass(context.Background(), nil)
				l.hangUp()
				l = connect(t, from, to)
			}
			if i == len(all)-1 {
				break
			}
			if r.Settle {
				l.settle()
			}
			left := r.During
			_, err := l.Pass(context.Background(), func(Progress) {
				if len(left) > 0 {
					left[0].apply(from)
					left = left[1:]
				}
			})
			if must(t, err); len(r.During) == 0 {
				wantSame(t, from, to)
			}
		}
		l.finish()
		wantSame(t, from, to)
	})
}

// propertyT lets the helpers fail one case of a property.
type propertyT struct {
	testing.TB
	rt *rapid.T
}

func (t propertyT) Cleanup(f func())                  { t.rt.Cleanup(f) }
func (t propertyT) Errorf(format string, args ...any) { t.rt.Errorf(format, args...) }
func (t propertyT) Fatalf(format string, args ...any) { t.rt.Fatalf(format, args...) }
func (t propertyT) Fatal(args ...any)                 { t.rt.Fatal(args...) }
func (t propertyT) Failed() bool                      { return t.rt.Failed() }
func (t propertyT) FailNow()                          { t.rt.FailNow() }
