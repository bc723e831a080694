package local

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestAnArchiveNeedsItsEnd(t *testing.T) {
	if ExtractTar(&bytes.Buffer{}, "data", t.TempDir(), nil) == nil {
		t.Error("nothing arrived, and that passed for a copy")
	}
}

func TestABadArchiveChangesNothing(t *testing.T) {
	for name, header := range map[string]tar.Header{
		"a neighbour":      {Name: "other"},
		"a way up":         {Name: "data/../other"},
		"a link to others": {Name: "data", Typeflag: tar.TypeLink, Linkname: "other"},
		"a symbolic link":  {Name: "data", Typeflag: tar.TypeSymlink, Linkname: "other"},
		"half a file":      {Name: "data", Size: 10},
	} {
		dir, files := t.TempDir(), []string{"copy", "other"}
		for _, file := range files {
			os.WriteFile(filepath.Join(dir, file), []byte(file), 0o600)
		}
		var archive bytes.Buffer
		w := tar.NewWriter(&archive)
		if err := w.WriteHeader(&header); err != nil {
			t.Fatal(err)
		}
		w.Close()
		skipped := false
		if err := ExtractTar(&archive, "data", filepath.Join(dir, "copy"), func(string) { skipped = true }); err == nil && !skipped {
			t.Errorf("%s: accepted", name)
		}
		left, _ := os.ReadDir(dir)
		for _, file := range files {
			if got, _ := os.ReadFile(filepath.Join(dir, file)); string(got) != file || len(left) != len(files) {
				t.Errorf("%s: %s contains %q, among %v", name, file, got, left)
			}
		}
	}
}
