package podman

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// When a log is full, conmon opens LOG.tmp and renames it to LOG, which deletes all that was logged before. Hard links beside
// the log keep that piece alive. conmon still enforces the size, so a log stays bounded when nobody renews the links, and Podman
// removes them with the container.
const (
	conmonsNext = ".tmp"
	pieceOld    = ".old"  // the piece just before pieceNow
	pieceNow    = ".now"  // the file that conmon wrote to at the last look
	pieceNext   = ".next" // the file that conmon will write to after that; it proves that no piece came in between
)

// turnTries bounds how often one turn starts over because conmon was faster.
const turnTries = 8

var errLogRaces = errors.New("the log is rotated faster than its pieces can be linked")

// withPieces brings the links of a log up to date, and calls f while no other process changes them.
func withPieces(log string, f func() error) error {
	dir, err := os.Open(filepath.Dir(log))
	if err != nil {
		return err
	}
	defer dir.Close() // unlocks
	if err := unix.Flock(int(dir.Fd()), unix.LOCK_EX); err != nil {
		return &fs.PathError{Op: "lock", Path: dir.Name(), Err: err}
	}
	for range turnTries {
		if err = turnPieces(log); !errors.Is(err, errLogRaces) {
			break
		}
	}
	if err != nil || f == nil {
		return err
	}
	return f()
}

// turnPieces moves the links on after a rotation. If pieces may have been missed, it drops the older ones: what is kept is
// always the end of the log, without holes.
func turnPieces(log string) error {
	current, err := os.Stat(log)
	if err != nil {
		return err
	}
	old, now, next := log+pieceOld, log+pieceNow, log+pieceNext
	switch {
	case isFile(now, current) && exists(next):
		return nil
	case isFile(now, current):
	case isFile(next, current) && exists(now):
		if err = os.Rename(now, old); err == nil {
			err = os.Rename(next, now)
		}
	default:
		if err = removeFiles(old, now, next); err == nil {
			err = os.Link(log, now)
		}
	}
	if err == nil {
		if err = touch(log + conmonsNext); err == nil {
			err = os.Link(log+conmonsNext, next)
		}
	}
	// After a rotation meanwhile, next may not be the file that follows now.
	if after, gone := os.Stat(log); gone == nil && exists(now) && !isFile(now, after) {
		return errors.Join(errLogRaces, removeFiles(now))
	}
	return err
}

// openPieces opens the previous piece of a log, nil if there is none, and the current one.
func openPieces(log string) (old, current *os.File, err error) {
	if exists(log+pieceNow) || exists(log+pieceNext) {
		err = withPieces(log, func() (err error) {
			if current, err = os.Open(log + pieceNow); err == nil {
				old, _ = os.Open(log + pieceOld) // missing until the first rotation
			}
			return err
		})
		if err == nil {
			return old, current, nil
		}
	}
	current, err = os.Open(log) // on a disk that takes no links, for example
	return nil, current, err
}

func isFile(path string, file fs.FileInfo) bool {
	info, err := os.Stat(path)
	return err == nil && os.SameFile(info, file)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func touch(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	return f.Close()
}

func removeFiles(paths ...string) error {
	for _, path := range paths {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
