package realpath

import (
	"os"
	"path/filepath"
	"testing"
)

func TestBelow(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("data", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("data", "link"); err != nil {
		t.Fatal(err)
	}
	absolute, _ := filepath.Abs("data/new")
	for _, c := range []struct{ dir, path, want string }{ // an empty want: it is not below
		{"data", "data", "."},
		{"data", "link/not/yet", "not/yet"},
		{"link", absolute, "new"},
		{"data", "data/..hidden", "..hidden"},
		{"data", "database", ""},
		{"data", ".", ""},
		{"", "data", ""},
		{".", "", ""},
	} {
		if got, below := Below(c.dir, c.path); got != c.want || below != (c.want != "") {
			t.Errorf("Below(%q, %q) = %q, %v; want %q", c.dir, c.path, got, below, c.want)
		}
	}
}
