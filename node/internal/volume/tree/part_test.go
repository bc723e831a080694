package tree

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAPartLimitsAWalk(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"app.db", "media/film", "sub/app.db", "sub/media"} {
		if os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755) != nil || os.WriteFile(filepath.Join(dir, name), nil, 0o644) != nil {
			t.Fatal("cannot write", name)
		}
	}
	for want, part := range map[string]Part{
		"app.db": {Only: "app.db"}, "app.db sub/app.db sub/media": {Except: []string{"media"}}, "app.db media/film sub/app.db": {Except: []string{"sub/media"}},
	} {
		var files []string
		err := part.Walk(t.Context(), dir, func(e *Entry, _ Opener) error {
			if info, err := os.Stat(filepath.Join(dir, e.Path)); err != nil || !info.IsDir() {
				files = append(files, e.Path)
			}
			return nil
		})
		if got := strings.Join(files, " "); got != want || err != nil {
			t.Errorf("%+v has %s, %v; want %s", part, got, err, want)
		}
	}
}
