package runtime

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestDirStore(t *testing.T) {
	ctx, used, unknown := t.Context(), true, error(nil)
	s := DirStore{
		Dir: Kept(filepath.Join(t.TempDir(), "volumes")), ShowPaths: true,
		InUse:   func(context.Context, string) (bool, error) { return used, unknown },
		Explain: func(op string, err error) error { return &Error{Kind: BadSpec, Op: op, Err: err} },
	}
	expect := func(when string, want ...string) {
		t.Helper()
		if names, err := s.List(ctx); err != nil || !slices.Equal(names, want) {
			t.Fatalf("%s: volumes %v, %v; want %v", when, names, err, want)
		}
	}
	expect("at first")
	if err := errors.Join(s.Create(ctx, "a"), os.WriteFile(filepath.Join(s.Path("a"), "file"), []byte("data"), 0o600), s.Create(ctx, "a")); err != nil {
		t.Fatal(err)
	}
	if size, err := s.Size(ctx, "a"); size != 4 || err != nil {
		t.Errorf("after a second Create: %d bytes, %v; want 4", size, err)
	}
	if err := s.Create(ctx, "../a"); KindOf(err) != BadSpec {
		t.Errorf("a name outside the directory: %v, want the error of Explain", err)
	}

	if err := s.Remove(ctx, "a"); err == nil || KindOf(err) != Failed {
		t.Errorf("removing a volume in use: %v", err)
	}
	used, unknown = false, errors.New("the runtime is down")
	if err := s.Remove(ctx, "a"); !errors.Is(err, unknown) {
		t.Errorf("removing a volume that may be in use: %v", err)
	}
	expect("after refused removals", "a")
	unknown = nil
	if err := errors.Join(s.Remove(ctx, "a"), s.Remove(ctx, "a")); err != nil {
		t.Fatal(err)
	}
	expect("after the removal")
}
