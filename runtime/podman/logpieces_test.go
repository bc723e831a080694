package podman

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"holon/runtime"
	"holon/testnet/testenv"
)

// fakeConmon writes numbered lines and rotates with the system calls of the real one.
type fakeConmon struct {
	t     rapid.TB
	log   string
	lines int
}

func startConmon(t rapid.TB, dir string) *fakeConmon {
	c := &fakeConmon{t: t, log: filepath.Join(dir, "userdata", "ctr.log")}
	c.must(os.MkdirAll(filepath.Dir(c.log), 0o700))
	c.must(addLog(dir, "id", c.log))
	c.write()
	return c
}

func (c *fakeConmon) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *fakeConmon) write() {
	c.lines++
	f, err := os.OpenFile(c.log, os.O_WRONLY|os.O_APPEND, 0)
	c.must(err)
	defer f.Close()
	fmt.Fprintf(f, "2026-11-23T10:00:00.1+00:00 stdout F %d\n", c.lines)
}

// rotate begins a piece with one line.
func (c *fakeConmon) rotate() {
	c.must(os.WriteFile(c.log+conmonsNext, nil, 0o600))
	c.must(os.Rename(c.log+conmonsNext, c.log))
	c.write()
}

func (c *fakeConmon) read(tail int) []string {
	var out strings.Builder
	l := newLogFile(c.log, runtime.LogOptions{Tail: tail}, &out)
	c.must(l.open())
	defer l.close()
	c.must(l.read())
	c.must(l.end())
	return strings.Fields(out.String())
}

// Whenever conmon rotates and the keeper gets its turn, the log is its end without holes, it has the previous piece unless two
// rotations passed unseen, and it has at most four pieces on the disk.
func TestLogKeepsItsPreviousPiece(t *testing.T) {
	root := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		dir, _ := os.MkdirTemp(root, "")
		c := startConmon(t, dir)
		for _, unseen := range rapid.SliceOfN(rapid.IntRange(1, 4), 1, 6).Draw(t, "rotations between looks") {
			for range unseen {
				c.rotate()
			}
			if files, _ := os.ReadDir(filepath.Dir(c.log)); len(files) > 4 {
				t.Fatalf("on the disk: %v", files)
			}
			want := []string{strconv.Itoa(c.lines)}
			if unseen == 1 {
				want = []string{strconv.Itoa(c.lines - 1), want[0]}
			}
			if got := c.read(-1); !slices.Equal(got, want) || !slices.Equal(c.read(2), want) || !slices.Equal(c.read(1), want[len(want)-1:]) {
				t.Fatalf("after %d rotations: %q, want %q", unseen, got, want)
			}
		}
	})
}

// conmon does not wait for the keeper, and may rotate between any two of its system calls.
func TestLogHasNoHolesInARace(t *testing.T) {
	c := startConmon(t, t.TempDir())
	var writer sync.WaitGroup
	done := make(chan struct{})
	writer.Go(func() {
		defer close(done)
		for range 2000 {
			c.rotate()
		}
	})
	defer writer.Wait()
	for {
		if got := c.read(-1); len(got) == 2 {
			if first, _ := strconv.Atoi(got[0]); got[1] != strconv.Itoa(first+1) {
				t.Fatalf("line %s follows line %s", got[1], got[0])
			}
		}
		select {
		case <-done:
			return
		default:
		}
	}
}

func TestFollowerThatLagsMissesNoKeptPiece(t *testing.T) {
	c := startConmon(t, t.TempDir())
	var out strings.Builder
	l := newLogFile(c.log, runtime.LogOptions{Tail: -1}, &out)
	c.must(l.open())
	defer l.close()
	for _, rotations := range []int{1, 2, 1} {
		for range rotations {
			c.rotate()
			c.must(withPieces(c.log, nil))
		}
		c.must(l.reopen())
	}
	if out.String() != "1\n2\n3\n4\n5\n" {
		t.Errorf("followed %q", out.String())
	}
}

// Two keepers, as in the daemon and the network process, follow a log that was there before them or comes later.
func TestKeepLogs(t *testing.T) {
	dir := t.TempDir()
	c := startConmon(t, dir)
	ctx, stop := context.WithCancel(t.Context())
	var keepers sync.WaitGroup
	defer keepers.Wait()
	defer stop()
	for range 2 {
		keepers.Go(func() { KeepLogs(ctx, dir, slog.New(slog.DiscardHandler)) })
	}
	until := func(what string, ok func() bool) {
		t.Helper()
		testenv.Eventually(t, what, func() error { return testenv.Unless(ok()) })
	}
	rotateAndRead := func(c *fakeConmon) {
		t.Helper()
		for range 5 {
			c.rotate()
			until("the next piece is prepared", func() bool {
				next, err := os.Stat(c.log + conmonsNext)
				return err == nil && isFile(c.log+pieceNext, next)
			})
			dir, err := os.Open(filepath.Dir(c.log))
			c.must(err)
			c.must(errors.Join(unix.Flock(int(dir.Fd()), unix.LOCK_EX), dir.Close())) // the keeper's turn is over
		}
		if got := c.read(-1); !slices.Equal(got, []string{"5", "6"}) {
			t.Errorf("the log has %q", got)
		}
	}
	rotateAndRead(c)
	later := &fakeConmon{t: t, log: filepath.Join(t.TempDir(), "ctr.log")}
	later.must(addLog(dir, "later", later.log))
	later.write()
	rotateAndRead(later)
	until("the link of a removed container is gone", func() bool {
		_ = os.RemoveAll(filepath.Dir(c.log))
		return !exists(filepath.Join(logLinksIn(dir), "id"))
	})
}
