package tree

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holon/testnet/testenv"
)

// A link is a Sender and its receiver. Their stream has no buffer, so a side that does not listen blocks the other.
type link struct {
	*Sender
	t        testing.TB
	near     net.Conn
	received func() error
}

func connect(t testing.TB, from, to string) *link {
	return connectThrough(t, from, to, func(c net.Conn) io.ReadWriter { return c })
}

func connectThrough(t testing.TB, from, to string, wrap func(net.Conn) io.ReadWriter) *link {
	near, far := net.Pipe()
	return connectOver(t, near, far, wrap(near), from, to)
}

func connectOver(t testing.TB, near, far net.Conn, stream io.ReadWriter, from, to string) *link {
	result := make(chan error, 1)
	go func() {
		defer far.Close()
		result <- Receive(context.Background(), far, to)
	}()
	l := &link{NewSender(stream, from, os.TempDir()), t, near, sync.OnceValue(func() error { return <-result })}
	t.Cleanup(l.hangUp)
	return l
}

func (l *link) hangUp() {
	l.near.Close()
	l.Close()
	l.received()
}

func (l *link) pass() Progress {
	l.t.Helper()
	p, err := l.Pass(context.Background(), nil)
	must(l.t, err)
	return p
}

func (l *link) finish() Progress {
	l.t.Helper()
	p, err := l.Finish(context.Background(), nil)
	must(l.t, err)
	must(l.t, l.received())
	return p
}

func wantSent(t testing.TB, p Progress, want int64) {
	t.Helper()
	if p.Sent != want {
		t.Fatalf("sent %d bytes, want %d", p.Sent, want)
	}
}

func TestPassesCopyEveryKindOfFile(t *testing.T) {
	disk, _ := ownDisk(t)
	_, to := pair(t, disk)
	from := sample(t)
	l := connect(t, from, to)
	first := l.pass()
	wantSame(t, from, to)
	wantHoles(t, to)
	must(t, writeAt(filepath.Join(from, "big"), 3*pieceSize+1, []byte("changed")), os.RemoveAll(filepath.Join(from, "a/b")))
	wantSent(t, l.finish(), pieceSize+int64(len("text"))) // the first of a file's hard links is gone
	wantSame(t, from, to)

	if again := connect(t, from, to).finish(); again != (Progress{Bytes: first.Bytes}) {
		t.Errorf("a new stream made %+v after %+v", again, first)
	}
	wantSame(t, from, to)
}

func TestAFullTargetIsReportedAtBothEnds(t *testing.T) {
	from, to := t.TempDir(), smallDisk(t, t.TempDir(), "4m")
	must(t, writeAt(filepath.Join(from, "file"), 0, random(1, 16<<20)))
	l := connect(t, from, to)
	_, err := l.Pass(t.Context(), nil)
	if !errors.Is(err, ErrFull) || !errors.Is(l.received(), ErrFull) {
		t.Fatalf("the sender got %v, and the receiver %v", err, l.received())
	}
}

func TestARenamedFileIsNotSentAgain(t *testing.T) {
	disk, _ := ownDisk(t)
	from, to := pair(t, disk)
	at := func(path string) string { return filepath.Join(from, path) }
	must(t, os.Mkdir(at("dir"), 0o755))
	for i, name := range []string{"b", "dir/file", "log", "log.1", "x", "y", "z"} {
		must(t, writeAt(at(name), 0, random(byte(i), largeSize)))
	}
	l := connect(t, from, to)
	l.pass()
	must(t,
		os.Rename(at("b"), at("c")), os.Rename(at("z"), at("a")), os.Rename(at("dir"), at("moved")),
		os.Rename(at("log.1"), at("log.2")), os.Remove(at("log")),
		os.Rename(at("x"), at("swap")), os.Rename(at("y"), at("x")), os.Rename(at("swap"), at("y")),
		writeAt(at("c"), 0, []byte("changed")),
		writeAt(at("z"), 0, random(6, pieceSize)), // like the file that was there, which the target no longer has
	)
	wantSent(t, l.finish(), 2*pieceSize)
	wantSame(t, from, to)
}

func TestAHardLinkFollowsAReplacedFile(t *testing.T) {
	from, to := pair(t, memoryDir(t))
	l := connect(t, from, to)
	for _, target := range []string{"old", "new"} {
		must(t, os.RemoveAll(from+"/a"), os.RemoveAll(from+"/b"), os.Symlink(target, from+"/a"), os.Link(from+"/a", from+"/b"))
		l.pass()
		wantSame(t, from, to)
	}
}

// cutAfter breaks a stream once so many bytes are written.
type cutAfter struct {
	net.Conn
	left int
}

func (c *cutAfter) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p[:min(len(p), c.left)])
	if c.left -= n; c.left == 0 {
		c.Close()
		return n, io.ErrClosedPipe
	}
	return n, err
}

func connectUntil(t testing.TB, from, to string, bytes int) *link {
	return connectThrough(t, from, to, func(c net.Conn) io.ReadWriter { return &cutAfter{c, bytes} })
}

func TestANewStreamResumesWithinAFile(t *testing.T) {
	disk, _ := ownDisk(t)
	from, to := pair(t, disk)
	must(t, writeAt(from+"/file", 0, random(1, 10*chunkSize)))
	l := connectUntil(t, from, to, 6*chunkSize+chunkSize/2)
	if _, err := l.Pass(t.Context(), nil); err == nil || l.received() == nil {
		t.Fatal("a broken stream is no error")
	}
	wantSent(t, connect(t, from, to).pass(), 4*chunkSize)

	// A power cut can leave the size and time of a file without its data.
	info, err := os.Stat(to + "/file")
	must(t, err, writeAt(to+"/file", chunkSize, make([]byte, 2*pieceSize)), os.Chtimes(to+"/file", time.Time{}, info.ModTime()))
	wantSent(t, connect(t, from, to).finish(), 2*pieceSize)
	wantSame(t, from, to)
}

func TestAHugeHoleCostsNothing(t *testing.T) {
	disk, _ := ownDisk(t)
	from, to := pair(t, disk)
	const size = 1 << 40
	must(t, writeAt(from+"/file", size/2, random(1, pieceSize)), os.Truncate(from+"/file", size))
	wantSent(t, connect(t, from, to).pass(), pieceSize)
	if p := connect(t, from, to).finish(); p != (Progress{Bytes: size}) {
		t.Errorf("the second stream made %+v", p)
	}
}

// bytesRead is what this process has read so far.
func bytesRead(t *testing.T) (n int64) {
	text, err := os.ReadFile("/proc/self/io")
	must(t, err)
	_, err = fmt.Sscanf(string(text), "rchar: %d", &n)
	must(t, err)
	return n
}

// settle makes the files so far old enough to be Stable.
func (l *link) settle() {
	l.settled = 25 * time.Millisecond // more than a tick of the kernel's clock
	time.Sleep(l.settled)
}

func TestOnlyChangedFilesAreRead(t *testing.T) {
	testenv.Need(t, disks)
	disk, _ := ownDisk(t)
	from, _ := pair(t, disk)
	must(t, writeAt(from+"/quiet", 0, random(1, 8<<20)), writeAt(from+"/mapped", 0, random(2, pieceSize)))
	f, err := os.OpenFile(from+"/mapped", os.O_RDWR, 0)
	must(t, err)
	defer f.Close()
	mapped, err := unix.Mmap(int(f.Fd()), 0, pieceSize, unix.PROT_WRITE, unix.MAP_SHARED)
	must(t, err)
	defer unix.Munmap(mapped)
	mapped[0]++

	other, _ := ownDisk(t) // or the target's sync would clean the mapped page
	_, to := pair(t, other)
	l := connect(t, from, to)
	l.settle()
	l.pass()
	mapped[0]++
	before := bytesRead(t)
	wantSent(t, l.finish(), pieceSize)
	if read := bytesRead(t) - before; read > 1<<20 {
		t.Errorf("the last pass has read %d bytes", read)
	}
	wantSame(t, from, to)
}

// TestAPassSurvivesAPowerCut copies the image of a mounted disk, and so only what was synced.
func TestAPassSurvivesAPowerCut(t *testing.T) {
	testenv.Need(t, disks)
	disk, image := ownDisk(t)
	from, to := sample(t), disk+"/to"
	must(t, os.Mkdir(to, 0o700))
	cut := func() {
		t.Helper()
		left := filepath.Join(t.TempDir(), "image")
		command(t, "cp", "--sparse=always", image, left)
		wantSame(t, from, mountImage(t, left)+"/to")
	}
	l := connect(t, from, to)
	l.pass()
	cut()
	must(t, writeAt(from+"/big", 0, []byte("in place")), writeAt(from+"/a/new", 0, []byte("new")), os.Remove(from+"/a.txt"))
	l.finish()
	cut()
}

func TestFinishNamesWhatDiffers(t *testing.T) {
	disk, _ := ownDisk(t)
	for path, spoil := range map[string]func(string) error{
		"a":     func(path string) error { return os.Chmod(path, 0o600) },
		"b":     func(path string) error { return os.Truncate(path, 1) },
		"c":     os.Remove,
		"extra": func(path string) error { return writeAt(path, 0, nil) },
	} {
		must(t, os.Mkdir(disk+"/"+path, 0o755))
		from, to := pair(t, disk+"/"+path)
		must(t, writeAt(from+"/a", 0, nil), writeAt(from+"/b", 0, []byte("text")), writeAt(from+"/c", 0, nil))
		l := connect(t, from, to)
		l.pass()
		info, err := os.Stat(to)
		must(t, err, spoil(to+"/"+path), os.Chtimes(to, time.Time{}, info.ModTime()))
		_, err = l.Finish(t.Context(), nil)
		wantError(t, err, fmt.Sprintf("differs from the original, first at %q", path))
		wantError(t, l.received(), "differs")
		connect(t, from, to).finish()
		wantSame(t, from, to)
	}
}

func TestAFailureAtTheSourceEndsBothSides(t *testing.T) {
	from, to := pair(t, memoryDir(t))
	must(t, writeAt(from+"/file", 0, random(1, 4*chunkSize)))
	l := connect(t, from+"/missing", to)
	_, err := l.Pass(t.Context(), nil)
	wantError(t, err, "missing: no such file")
	wantError(t, l.received(), "at the source: open "+from)
	_, err = l.Finish(t.Context(), nil)
	wantError(t, err, "missing: no such file")

	l = connect(t, from, to)
	ctx, cancel := context.WithCancelCause(t.Context())
	_, err = l.Finish(ctx, func(p Progress) {
		if p.Sent > 0 {
			cancel(errors.New("no longer wanted"))
		}
	})
	wantError(t, err, "no longer wanted")
	wantError(t, l.received(), "no longer wanted")
}

func TestAFullSourceIsNotAFullTarget(t *testing.T) {
	from, to := pair(t, t.TempDir())
	l := connect(t, from, to)
	l.scratch = smallDisk(t, t.TempDir(), "4k")
	_, err := l.Pass(t.Context(), nil)
	if wantError(t, err, "list of copied files at the source"); errors.Is(err, ErrFull) || errors.Is(l.received(), ErrFull) {
		t.Errorf("the sender got %v, and the receiver %v", err, l.received())
	}
}

// TestPassesStayInsideWhileADirectoryIsSwappedForALink has a pod that exchanges the two as fast as it can.
func TestPassesStayInsideWhileADirectoryIsSwappedForALink(t *testing.T) {
	disk, _ := ownDisk(t)
	from, to := pair(t, disk)
	outside := t.TempDir()
	must(t, writeAt(outside+"/file", 0, []byte("outside")), writeAt(outside+"/secret", 0, nil))
	must(t, os.Mkdir(from+"/a", 0o755), writeAt(from+"/a/file", 0, []byte("inside")), os.Symlink(outside, from+"/b"))
	before := listing(t, outside)
	ctx, stop := context.WithCancel(t.Context())
	var pod sync.WaitGroup
	defer pod.Wait()
	defer stop()
	swap := func() { unix.Renameat2(unix.AT_FDCWD, from+"/a", unix.AT_FDCWD, from+"/b", unix.RENAME_EXCHANGE) }
	pod.Go(func() {
		for ctx.Err() == nil {
			swap()
		}
	})
	l := connect(t, from, to)
	for range 30 {
		_, err := l.Pass(t.Context(), func(Progress) { swap() })
		must(t, err, filepath.WalkDir(to, func(path string, d fs.DirEntry, err error) error {
			if content, _ := os.ReadFile(path); err == nil && d.Type().IsRegular() && string(content) != "inside" {
				return fmt.Errorf("%s has arrived, with %q", path, content)
			}
			return err
		}))
	}
	stop()
	pod.Wait()
	l.finish()
	wantSame(t, from, to)
	wantListing(t, before, outside)
}
