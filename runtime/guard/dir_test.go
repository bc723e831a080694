package guard

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newDir(t *testing.T) Dir { return Dir(filepath.Join(t.TempDir(), "leases")) }

func wantGone(t *testing.T, d Dir) {
	t.Helper()
	if _, err := os.Lstat(string(d)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the directory is left: %v", err)
	}
}

func TestAnOpenFileSeesEveryChange(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o077))
	d, l := newDir(t), sample.Lease
	must(t, d.Set(l))
	f, err := os.Open(d.Path(l.Run, l.Fence))
	must(t, err)
	defer f.Close()
	if info, err := f.Stat(); err != nil || info.Mode() != 0o644 {
		t.Errorf("not for every user of a container: %v, %v", info, err)
	}
	for _, l.Until = range []time.Duration{2 * time.Hour, time.Minute} {
		must(t, d.Set(l))
		if r, err := read(f); err != nil || r.Lease != l {
			t.Errorf("%+v, %v; want %+v", r, err, l)
		}
	}
	must(t, d.Remove(l.Run, l.Fence))
	if r, err := read(f); err != nil || r.Until != 0 {
		t.Errorf("after its removal: %+v, %v", r, err)
	}
	wantGone(t, d)
	must(t, d.Remove(l.Run, l.Fence))
}

func TestListKeepsOnlyTheLeasesOfThisBoot(t *testing.T) {
	d := newDir(t)
	if got, err := d.List(); got != nil || err != nil {
		t.Errorf("without a directory: %v, %v", got, err)
	}
	want := []Lease{{Run: "../a", Fence: 1}, {Run: "b", Fence: 9, Until: 1}, {Run: "b", Fence: 10, Name: "n", Term: 2}}
	for _, l := range want {
		must(t, d.Set(l))
	}
	must(t, os.WriteFile(d.Path(sample.Run, sample.Fence), encoded(t, sample), 0o644))
	must(t, os.WriteFile(d.Path("empty", 1), nil, 0o644))
	got, err := d.List()
	if files, _ := os.ReadDir(string(d)); err != nil || !slices.Equal(got, want) || len(files) != len(want) {
		t.Errorf("%+v in %d files, %v", got, len(files), err)
	}
	must(t, d.Clear())
	wantGone(t, d)
	must(t, d.Clear())
}

func TestWhatCannotBeALeaseIsRefused(t *testing.T) {
	d := newDir(t)
	if err := d.Set(Lease{Name: strings.Repeat("n", fileBytes)}); err == nil {
		t.Error("a name that does not fit was taken")
	}
	must(t, os.Symlink(t.TempDir(), string(d)))
	if _, err := d.List(); err == nil || d.Set(sample.Lease) == nil {
		t.Error("a link was taken for the node's own directory")
	}
}

// versions answers each read with the next content, and stays at the last.
type versions [][]byte

func (v *versions) ReadAt(b []byte, _ int64) (int, error) {
	n := copy(b, (*v)[0])
	if len(*v) > 1 {
		*v = (*v)[1:]
	}
	return n, nil
}

func TestATornWriteIsNotBelieved(t *testing.T) {
	next := sample
	next.Until *= 1000
	torn := slices.Concat(encoded(t, next)[:21], encoded(t, sample)[21:])
	if r, err := read(&versions{torn, encoded(t, next)}); err != nil || r != next {
		t.Errorf("once the write is over: %+v, %v", r, err)
	}
	if r, err := read(&versions{torn}); err == nil {
		t.Errorf("believed %+v", r)
	}
}
