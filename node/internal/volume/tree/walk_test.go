package tree

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

func TestWalkOrderDoesNotDependOnTheBudget(t *testing.T) {
	dir := sample(t)
	for i := range 300 {
		must(t, os.WriteFile(filepath.Join(dir, "a", fmt.Sprint(i*7919%1000)), nil, 0o600))
	}
	var want []string
	must(t, filepath.Walk(dir, func(path string, _ fs.FileInfo, _ error) error {
		path, err := filepath.Rel(dir, path)
		want = append(want, path)
		return err
	}))
	if !slices.IsSortedFunc(want, comparePaths) {
		t.Error("comparePaths disagrees with the order of a walk")
	}
	must(t, unix.Mknod(filepath.Join(dir, "socket"), unix.S_IFSOCK|0o600, 0))
	sys := newSystem()
	defer sys.close()
	for _, budget := range []int{1, 500, namesBytesMax} {
		w, got := newWalker(sys), []string(nil)
		w.namesBytes = budget
		must(t, w.walk(t.Context(), dir, func(e *Entry, _ Opener) error { got = append(got, e.Path); return nil }))
		if !slices.Equal(got, want) || len(w.links) != 0 {
			t.Errorf("budget %d: %d links remembered, and visited\n%q, want\n%q", budget, len(w.links), got, want)
		}
	}
}

func TestWalkStaysInsideWhileFilesAreSwappedForLinks(t *testing.T) {
	dir, outside := t.TempDir(), t.TempDir()
	must(t, os.WriteFile(outside+"/file", []byte("outside"), 0o600))
	for _, name := range []string{"a", "b", "c", "d"} {
		must(t, os.Mkdir(dir+"/"+name, 0o700), os.WriteFile(dir+"/"+name+"/file", []byte("inside"), 0o600))
	}
	swap := func(path, target string) {
		must(t, os.Rename(dir+"/"+path, dir+"/"+path+"~"), os.Symlink(target, dir+"/"+path))
	}
	var got []string
	must(t, Walk(t.Context(), dir, func(e *Entry, open Opener) error {
		switch e.Path {
		case "a":
			swap("a", outside) // described, but not yet listed
			swap("b", outside) // listed, but not yet described
			must(t, os.RemoveAll(dir+"/d"))
		case "c/file":
			swap("c/file", outside+"/file") // described, but not yet opened
		}
		if f, err := open(); err == nil {
			defer f.Close()
			content, _ := io.ReadAll(f)
			got = append(got, e.Path+": "+string(content))
		}
		return nil
	}))
	if want := []string{"a/file: inside", "c/file: inside"}; !slices.Equal(got, want) {
		t.Errorf("read %q, want %q", got, want)
	}
}

func TestWalkRefusesAMountPoint(t *testing.T) {
	dir := t.TempDir()
	must(t, os.Mkdir(dir+"/disk", 0o700))
	smallDisk(t, dir+"/disk", "1m")
	wantError(t, Walk(t.Context(), dir, func(*Entry, Opener) error { return nil }), `"disk": something is mounted`)
}

func TestAFreshFileIsNotStable(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/file", nil, 0o600))
	sys := newSystem()
	defer sys.close()
	w := newWalker(sys)
	w.settled *= 1000
	must(t, w.walk(t.Context(), dir, func(e *Entry, _ Opener) error {
		if e.Stable {
			t.Errorf("%s is stable", e.Path)
		}
		return nil
	}))
}
