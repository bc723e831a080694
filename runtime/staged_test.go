package runtime

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// testStore is a DirStore in which only the volume "used" is in use.
type testStore struct {
	DirStore
	t *testing.T
}

func newTestStore(t *testing.T) testStore {
	return testStore{DirStore{
		Dir:     Kept(filepath.Join(t.TempDir(), "runtime", "volumes")),
		InUse:   func(_ context.Context, name string) (bool, error) { return name == "used", nil },
		Explain: func(op string, err error) error { return &Error{Kind: BadSpec, Op: op, Err: err} },
	}, t}
}

func (s testStore) must(errs ...error) {
	s.t.Helper()
	if err := errors.Join(errs...); err != nil {
		s.t.Fatal(err)
	}
}

func (s testStore) fails(err error, kind Kind) {
	s.t.Helper()
	if err == nil || KindOf(err) != kind {
		s.t.Fatalf("got %v, want an error of kind %s", err, kind)
	}
}

func (s testStore) stageFile(name string) {
	s.t.Helper()
	dir, err := s.Stage(s.t.Context(), name)
	s.must(err)
	s.must(os.WriteFile(filepath.Join(dir, "file"), []byte("data"), 0o600))
}

func (s testStore) holds(volumes, staged []string) {
	s.t.Helper()
	gotVolumes, err1 := s.List(s.t.Context())
	gotStaged, err2 := s.Staged(s.t.Context())
	s.must(err1, err2)
	if !slices.Equal(gotVolumes, volumes) || !slices.Equal(gotStaged, staged) {
		s.t.Fatalf("volumes %v and staged %v, want %v and %v", gotVolumes, gotStaged, volumes, staged)
	}
}

func TestAStagedVolumeAppearsOnlyWhenCommitted(t *testing.T) {
	s, ctx := newTestStore(t), t.Context()
	if space, err := s.Space(ctx); err != nil || space.Free <= 0 || space.Total < space.Free {
		t.Errorf("space before the first volume: %+v, %v", space, err)
	}
	s.stageFile("a")
	_, err := s.Stage(ctx, "a")
	s.must(err, s.Create(ctx, "empty"))
	s.holds([]string{"empty"}, []string{"a"})
	_, err = s.Locate(ctx, "a")
	s.fails(err, NotFound)

	s.fails(s.Commit(ctx, "a", "empty"), NameTaken)
	s.fails(s.Commit(ctx, "a", "../a"), BadSpec)
	s.must(s.Commit(ctx, "a", "b"))
	s.fails(s.Commit(ctx, "a", "b"), NotFound)
	s.holds([]string{"b", "empty"}, nil)
	dir, err := s.Locate(ctx, "b")
	s.must(err)
	_, err = os.Stat(filepath.Join(dir, "file"))
	s.must(err)
}

func TestInterruptedRemovalsDoNotMixWithNewData(t *testing.T) {
	s, ctx := newTestStore(t), t.Context()
	s.stageFile("a")
	s.must(os.Rename(s.Dir.path(stagedPrefix+"a"), s.Dir.path(discardedPrefix+"a")))
	s.holds(nil, []string{"a"})
	s.fails(s.Commit(ctx, "a", "a"), NotFound)
	s.stageFile("a")
	s.must(s.Discard(ctx, "a"), s.Discard(ctx, "a"))
	s.holds(nil, nil)

	s.stageFile("a")
	s.must(os.MkdirAll(s.Dir.path(gonePrefix+"a/rest"), 0o700), s.Commit(ctx, "a", "a"))
	s.holds([]string{"a"}, nil)
}

func TestRenameVolume(t *testing.T) {
	s, ctx := newTestStore(t), t.Context()
	s.must(s.Create(ctx, "a"), s.Create(ctx, "used"))
	s.fails(s.Rename(ctx, "used", "b"), Failed)
	s.fails(s.Rename(ctx, "a", "used"), NameTaken)
	s.fails(s.Rename(ctx, "missing", "b"), NotFound)
	s.must(s.Rename(ctx, "a", "b"))
	s.holds([]string{"b", "used"}, nil)
}

func TestStagedLeftoversDoNotBlockAChangeOfRuntime(t *testing.T) {
	from, to := newTestStore(t), newTestStore(t)
	to.stageFile("leftover")
	from.must(from.Create(t.Context(), "a"), from.Dir.MoveTo(to.Dir))
	to.holds([]string{"a"}, nil)
}
