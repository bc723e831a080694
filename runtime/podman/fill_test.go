package podman

import (
	"archive/tar"
	"bytes"
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func filesIn(t *testing.T, dir string) string {
	var names []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		names = append(names, name)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(names[1:], " ")
}

func TestFillIfEmpty(t *testing.T) {
	image := fstest.MapFS{"data": {Mode: fs.ModeDir | 0o750}, "data/a": {Mode: 0o644}, "data/sub/b": {Mode: 0o644}}
	for name, tc := range map[string]struct {
		has    fstest.MapFS
		broken error
		want   string
	}{
		"an empty volume":         {want: "a sub sub/b"},
		"the user's data":         {has: fstest.MapFS{"mine": {}}, want: "mine"},
		"a crash while unpacking": {has: fstest.MapFS{partialDir + "/half": {}}, want: "a sub sub/b"},
		"a crash while moving":    {has: fstest.MapFS{"x": {}, completeDir + "/y": {}}, want: "x y"},
		"an export that breaks":   {broken: errors.New("broken")},
	} {
		dir := t.TempDir()
		if err := os.CopyFS(dir, tc.has); err != nil {
			t.Fatal(err)
		}
		err := fillIfEmpty(dir, func(volume *os.Root) error {
			var archive bytes.Buffer
			return errors.Join(tar.NewWriter(&archive).AddFS(image), unpack(volume, &archive, ""), tc.broken)
		})
		if got := filesIn(t, dir); got != tc.want || !errors.Is(err, tc.broken) {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, tc.want)
		}
	}
}

func TestFillStaysInsideTheVolume(t *testing.T) {
	outside := t.TempDir()
	err := fillIfEmpty(t.TempDir(), func(volume *os.Root) error {
		var archive bytes.Buffer
		w := tar.NewWriter(&archive)
		w.WriteHeader(&tar.Header{Name: "data/link", Typeflag: tar.TypeSymlink, Linkname: outside})
		w.WriteHeader(&tar.Header{Name: "data/link/file", Typeflag: tar.TypeReg})
		return unpack(volume, &archive, "")
	})
	if got := filesIn(t, outside); err == nil || got != "" {
		t.Errorf("error %v; written outside: %q", err, got)
	}
}
