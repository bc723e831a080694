package tree

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
)

// copyTree copies a directory with Walk and a Writer. Backwards, every directory comes after its content.
func copyTree(t testing.TB, from, to string, backwards bool) {
	var first, links []func() error
	w := newWriter(t, to)
	must(t, Walk(t.Context(), from, func(e *Entry, open Opener) error {
		var content io.Reader
		if e.Mode.IsRegular() {
			f, err := open()
			must(t, err)
			t.Cleanup(func() { f.Close() })
			content = f
		}
		if add := func() error { return w.Add(e, content) }; backwards && e.HardLink != "" {
			links = append(links, add)
		} else {
			first = append(first, add)
		}
		return nil
	}))
	if backwards {
		slices.Reverse(first)
	}
	for _, add := range append(first, links...) {
		must(t, add())
	}
	must(t, w.Close())
}

func TestACopyKeepsEverything(t *testing.T) {
	from := sample(t)
	for _, backwards := range []bool{false, true} {
		to := tempDir(t)
		for range 2 { // the second time, every name is taken
			copyTree(t, from, to, backwards)
			wantSame(t, from, to)
			wantHoles(t, to)
		}
	}
}

func TestAWriterStaysInside(t *testing.T) {
	above := t.TempDir()
	dir, outside := above+"/volume", above+"/outside"
	must(t, os.Mkdir(dir, 0o700), os.Mkdir(outside, 0o700), os.WriteFile(outside+"/file", []byte("outside"), 0o600))
	before := listing(t, outside)
	w := newWriter(t, dir)
	link := func(path, target string) {
		must(t, w.Add(&Entry{Path: path, Mode: fs.ModeSymlink | 0o777, Target: target}, nil))
	}
	link("dir", outside)
	link("up", "..")
	for _, e := range []Entry{
		{Path: "../outside/new"}, {Path: outside + "/new"}, {Path: "a/../../outside/new"}, {Path: ""}, {Path: ".."}, {Path: "."},
		{Path: "dir/new"}, {Path: "dir/file"}, {Path: "up/outside/new", Mode: fs.ModeDir}, {Path: "nul\x00"},
		{Path: "hard", HardLink: "../outside/file"}, {Path: "hard", HardLink: outside + "/file"}, {Path: "hard", HardLink: "dir/file"},
		{Path: "socket", Mode: fs.ModeSocket}, {Path: "negative", Size: -1}, {Path: strings.Repeat("a/", pathMax) + "a"},
	} {
		if err := w.Add(&e, nil); err == nil {
			t.Errorf("added %q, a link to %q", e.Path, e.HardLink)
		}
	}
	// These replace the link, and leave alone what it points to.
	link("file", outside+"/file")
	must(t, w.Add(&Entry{Path: "hard", HardLink: "file"}, nil), addFile(w, "hard", []byte("new")), addFile(w, "file", []byte("new")))
	must(t, w.Add(&Entry{Path: "dir", Mode: fs.ModeDir | 0o777}, nil), addFile(w, "dir/file", []byte("new")), w.Close())
	wantListing(t, before, outside)
}

func TestAFailedAddKeepsWhatWasThere(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/file", []byte("old"), 0o600), os.MkdirAll(dir+"/dir/content", 0o700))
	before := listing(t, dir)
	w := newWriter(t, dir)
	for _, path := range []string{"file", "new"} {
		wantError(t, w.Add(&Entry{Path: path, Size: 10}, strings.NewReader("short")), "ends after 5 of 10 bytes")
	}
	wantError(t, addFile(w, "dir", nil), "not empty")
	must(t, w.Close())
	wantListing(t, before, dir)
}

func TestAWriterStopsAtAFullDisk(t *testing.T) {
	for size, want := range map[string]string{"1m": "no space left", "100m": "the node keeps 10 MiB"} {
		err := newWriter(t, smallDisk(t, t.TempDir(), size)).Add(&Entry{Path: "file", Size: 1 << 30}, readFunc(func(p []byte) (int, error) { return len(p), nil }))
		if wantError(t, err, want); !errors.Is(err, ErrFull) {
			t.Errorf("%v is not ErrFull", err)
		}
	}
}
