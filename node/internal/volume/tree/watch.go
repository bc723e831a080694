package tree

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// watchesMax bounds the directories that are watched. The kernel's limit is shared with the pods.
	watchesMax = 4096
	// closedMax bounds the files that are remembered as written. Beyond it, all count as written.
	closedMax = 1 << 16

	zfsMagic   = 0x2fc12fc1
	ntfs3Magic = 0x7366746e
)

// watchable are the file systems on which a mapping is known to keep its file open. On stacked ones, it holds the file below.
var watchable = []uint32{unix.TMPFS_MAGIC, zfsMagic, unix.MSDOS_SUPER_MAGIC, unix.EXFAT_SUPER_MAGIC, ntfs3Magic}

// A Watch finds the files that have not changed between two walks where no file is Stable. Whoever stores to a mapped page has the
// file open for writing. So either it is still open, which the refusal of a lease shows, or inotify has reported its close.
//
// The zero value is ready for use. The caller must Close it.
type Watch struct {
	Part Part // of the directory that it walks

	on     bool
	fd     int
	since  time.Time
	newest int // of the watches of the first walk; the kernel numbers them in order
	count  int
	closed map[watched]bool
	buf    []byte
}

// watched is a name in the directory of a watch.
type watched struct {
	dir  int
	name string
}

// Walk is like the function, and watches from now on. The caller must read every file that it later wants to skip.
func (wt *Watch) Walk(ctx context.Context, dir string, visit func(*Entry, Opener) error) error {
	wt.Close()
	return wt.walk(ctx, dir, false, visit)
}

// WalkAgain also sets Untouched. It is for a time when no pod runs, since a program that opens a file just as it is
// looked at would have to wait.
func (wt *Watch) WalkAgain(ctx context.Context, dir string, visit func(*Entry, Opener) error) error {
	return wt.walk(ctx, dir, true, visit)
}

func (wt *Watch) walk(ctx context.Context, dir string, again bool, visit func(*Entry, Opener) error) error {
	sys := newSystem()
	defer sys.close()
	w := newWalker(sys)
	w.part, w.watch, w.first, w.again = wt.Part, wt, !again, again
	return w.walk(ctx, dir, visit)
}

// Close ends the watch.
func (wt *Watch) Close() {
	if wt.on {
		unix.Close(wt.fd)
	}
	*wt = Watch{Part: wt.Part}
}

// begin leaves the watch off where it cannot work. All files are then read again.
func (wt *Watch) begin(top int) {
	if !slices.Contains(watchable, typeOf(top)) {
		return
	}
	if fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK); err == nil {
		*wt = Watch{on: true, fd: fd, since: time.Now(), closed: map[watched]bool{}, buf: make([]byte, 64<<10)}
	}
}

// enter is called before the files of a directory are visited. It returns the watch that the first walk has set on it; 0: none.
func (wt *Watch) enter(dir int, again bool) int {
	if !wt.on || !again && wt.count == watchesMax {
		return 0
	}
	wd, err := unix.InotifyAddWatch(wt.fd, procPath(dir), unix.IN_CLOSE_WRITE|unix.IN_MOVED_TO)
	switch {
	case err != nil:
		return 0
	case !again:
		wt.newest, wt.count = max(wt.newest, wd), wt.count+1
	case wd > wt.newest:
		_, _ = unix.InotifyRmWatch(wt.fd, uint32(wd)) // or it goes with the others
		return 0
	}
	return wd
}

// drain takes the events so far. If some were lost, that ends the watch.
func (wt *Watch) drain() {
	for wt.on {
		n, err := unix.Read(wt.fd, wt.buf)
		if errors.Is(err, unix.EAGAIN) {
			return
		}
		lost := err != nil
		for rest := wt.buf[:max(n, 0)]; len(rest) > 0; {
			wd, mask := int32(binary.NativeEndian.Uint32(rest)), binary.NativeEndian.Uint32(rest[4:])
			end := unix.SizeofInotifyEvent + int(binary.NativeEndian.Uint32(rest[12:]))
			wt.closed[watched{int(wd), string(bytes.TrimRight(rest[unix.SizeofInotifyEvent:end], "\x00"))}] = true
			lost, rest = lost || mask&(unix.IN_Q_OVERFLOW|unix.IN_UNMOUNT) != 0, rest[end:]
		}
		if lost || len(wt.closed) > closedMax {
			wt.Close()
		}
	}
}

// untouched reports whether a file has certainly not changed since the first walk began.
func (wt *Watch) untouched(sys system, fd int, e *Entry, at watched, settled time.Duration) bool {
	// The close of another hard link is reported where that is, which may be outside.
	if !wt.on || at.dir == 0 || !e.Mode.IsRegular() || e.Links > 1 || wt.since.Sub(e.ChangeTime) < settled {
		return false
	}
	opened, err := sys.open(fd, "", unix.O_RDONLY|unix.O_NONBLOCK)
	if err != nil {
		return false
	}
	_, err = unix.FcntlInt(uintptr(opened), unix.F_SETLEASE, unix.F_RDLCK)
	unix.Close(opened)
	// The kernel reports a close before it stops counting the writer, so in this order none gets past both.
	wt.drain()
	return err == nil && wt.on && !wt.closed[at]
}
