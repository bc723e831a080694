package restic

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"holon/node/internal/backup/target"
	"holon/node/internal/volume/tree"
	"holon/testnet/testenv"
)

func TestHolonRestoresMoreThanRestic(t *testing.T) {
	t.Parallel()
	dir, into := sample(t), t.TempDir()
	must(t, os.Symlink("caf\xe9", filepath.Join(dir, "latin")), os.Link(filepath.Join(dir, "link"), filepath.Join(dir, "link2")),
		unix.Setxattr(dir, "user.caf\xe9", []byte("top"), 0))
	r, _ := inMemory(t)
	s := save(t, r, dir)
	var last Progress
	done := got(r.Restore(t.Context(), s.ID, into, RestoreOptions{Progress: func(p Progress) { last = p }}))(t)
	wantLines(t, listing(t, into), listing(t, dir))
	if want := (Progress{Files: s.Files, Bytes: s.Bytes}); done != want || last != want || s.Files != 9 {
		t.Errorf("restored %+v, last reported %+v, of %+v", done, last, want)
	}
	var st unix.Stat_t
	if must(t, unix.Stat(filepath.Join(into, "sparse"), &st)); st.Blocks*512 > 64<<10 {
		t.Errorf("the file with holes takes %d blocks", st.Blocks)
	}
}

// settle waits until the files of dir are old enough for their times to be trusted.
func settle(t *testing.T, dir string) {
	time.Sleep(2100 * time.Millisecond)
	must(t, tree.Walk(t.Context(), dir, func(e *tree.Entry, _ tree.Opener) error {
		testenv.Need(t, testenv.That("TMPDIR on ext4, XFS or btrfs, whose times can be trusted", testenv.Unless(!e.Mode.IsRegular() || e.Stable)))
		return nil
	}))
}

func TestOnlyWhatChangedIsRead(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), sample(t)
	r, m := inMemory(t)
	settle(t, dir)
	save(t, r, dir)
	size := m.size()
	if s := save(t, r, dir); s.Added != 0 || m.size()-size > 1000 {
		t.Errorf("a backup of the same files added %d bytes, %d in all", s.Added, m.size()-size)
	}
	b := got(r.Begin(ctx, dir, BackupOptions{}))(t)
	defer b.Close()
	if p := got(b.Pass(ctx))(t); p.Read != 0 {
		t.Errorf("the first pass read %d bytes", p.Read)
	}
	// The same size and time of modification, as after `cp -p`.
	db := filepath.Join(dir, "db")
	modified := got(os.Stat(db))(t).ModTime()
	must(t, writeAt(db, 70_000, []byte("x")), os.Chtimes(db, modified, modified))
	m.hook = func(verb, name string, _ func() error) error {
		t.Errorf("a frozen pod waits for the target: %s %s", verb, name)
		return errCrash
	}
	if p := got(b.Capture(ctx))(t); p.Read != 1<<20 || p.New != minPage {
		t.Errorf("the frozen pass: %+v", p)
	}
	m.hook = nil
	frozen := listing(t, dir)
	change(t, dir, 1) // after the thaw
	wantRestored(t, r, got(b.Commit(ctx, Meta{}))(t).ID, frozen)
}

func TestACaptureThatFailsCanBeRepeated(t *testing.T) {
	t.Parallel()
	ctx, dir, spoolDir := t.Context(), t.TempDir(), t.TempDir()
	r, _ := inMemory(t)
	tooLong := errors.New("frozen for too long")
	limited, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	b := got(r.Begin(ctx, dir, BackupOptions{SpoolDir: spoolDir, MaxSpool: 5 << 20, Progress: func(p Progress) {
		if p.Read > 1<<20 {
			cancel(tooLong)
		}
	}}))(t)
	defer b.Close()
	wantError(t, failure(b.Capture(ctx)), nil, "begins with a pass")
	got(b.Pass(ctx))(t)
	must(t, os.WriteFile(filepath.Join(dir, "a"), noise(1, 6<<20), 0o644))
	p, err := b.Capture(limited)
	if wantError(t, err, tooLong, ""); p.Read > 1<<20+minPage {
		t.Errorf("it went on to %d bytes", p.Read)
	}
	wantError(t, failure(b.Capture(ctx)), ErrSpoolFull, "more than 5 MiB")
	got(b.Pass(ctx))(t)
	must(t, os.WriteFile(filepath.Join(dir, "b"), noise(2, 4<<20+1), 0o644))
	got(b.Capture(ctx))(t)
	if left := got(os.ReadDir(spoolDir))(t); len(left) > 0 {
		t.Errorf("a kill would leave %v behind", left)
	}
	wantRestored(t, r, got(b.Commit(ctx, Meta{}))(t).ID, listing(t, dir))
}

func TestWhatAChangeCosts(t *testing.T) {
	t.Parallel()
	const size = 12 << 20
	pages, text := noise(1, size), noise(1, size+1)
	touched := func(data []byte) []byte { return slices.Concat(data[:5<<20], []byte("x"), data[5<<20+1:]) }
	for name, c := range map[string]struct {
		before, after []byte
		most          int64
	}{
		"a page":           {pages, touched(pages), minPage},
		"a page and more":  {pages, append(touched(pages), noise(2, 8192)...), minPage + 8192},
		"fewer pages":      {pages, pages[:size-8192], minPage},
		"a byte in place":  {text, touched(text), maxCut},
		"an insertion":     {text, slices.Concat(text[:1000], []byte("new"), text[1000:]), 2 * maxCut},
		"a line at an end": {text, slices.Concat(text, []byte("line\n")), maxCut},
	} {
		dir := t.TempDir()
		r, _ := inMemory(t)
		must(t, os.WriteFile(filepath.Join(dir, "file"), c.before, 0o644))
		b := got(r.Begin(t.Context(), dir, BackupOptions{}))(t)
		must(t, failure(b.Pass(t.Context())), os.WriteFile(filepath.Join(dir, "file"), c.after, 0o644))
		if p := got(b.Pass(t.Context()))(t); p.New > c.most {
			t.Errorf("%s costs %d bytes, want at most %d", name, p.New, c.most)
		}
		if !bytes.Equal(got(r.ReadFile(t.Context(), got(b.Commit(t.Context(), Meta{}))(t).ID, "file", 2*size))(t), c.after) {
			t.Errorf("%s: the file differs", name)
		}
		b.Close()
	}
}

// The pod may shorten a file after its size was taken, and the old cuts may be any.
func TestPiecesAreTheFileWhateverItWasBefore(t *testing.T) {
	t.Parallel()
	rng, c := rand.New(rand.NewPCG(1, 2)), newCutter(0x3DA3358B4DC173)
	var (
		data []byte
		old  []id
		cuts []int64
	)
	for round := range 60 {
		data = append(data[:len(data)-rng.IntN(len(data)/4+1)], noise(round, rng.IntN(1<<19))...)
		data[rng.IntN(len(data))]++
		var (
			joined []byte
			ids    []id
			ends   []int64
		)
		cut := []func(*io.SectionReader, []id, []int64, taker) error{c.byPosition, c.afterPrefix}[round/3%2]
		must(t, cut(io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data)+round%2*rng.IntN(1<<18))), old, cuts, func(i id, piece []byte) error {
			if len(piece) == 0 || i != hash(piece) {
				t.Errorf("round %d: a piece of %d bytes is empty or misnamed", round, len(piece))
			}
			joined = append(joined, piece...)
			ids, ends = append(ids, i), append(ends, int64(len(joined)))
			return nil
		}))
		if !bytes.Equal(joined, data) {
			t.Fatalf("round %d: the pieces are not the file", round)
		}
		if old, cuts = ids, ends; round%5 == 0 {
			cuts = cuts[:len(cuts)/2]
		}
	}
}

func TestTheQuickEncodingIsJSONs(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		small := func() uint64 { return rapid.Uint64Range(0, 2).Draw(t, "small") }
		at := func() time.Time {
			return time.Unix(rapid.Int64().Draw(t, "s")>>20, rapid.Int64Range(0, 1e9).Draw(t, "ns"))
		}
		n, err := nodeOf(&tree.Entry{
			Path: rapid.StringMatching(`[ -~\té]{1,3}`).Draw(t, "name"), Mode: fs.FileMode(small()), UID: uint32(small()), GID: uint32(small()),
			ModTime: at(), ChangeTime: at(), Stable: small() > 0, Inode: small(), Links: small(),
		})
		n.Size, n.Content = int64(small()), make([]id, small())
		quick, err1 := appendNode(nil, &n)
		slow, err2 := json.Marshal(n)
		if err := errors.Join(err, err1, err2); err != nil || !bytes.Equal(quick, slow) {
			t.Fatalf("%v\n%s\n%s", err, quick, slow)
		}
	})
}

func TestSingleFilesAndSubtrees(t *testing.T) {
	t.Parallel()
	ctx, dir, into := t.Context(), sample(t), t.TempDir()
	r, m := inMemory(t)
	s := save(t, r, dir)

	var seen []string
	m.read = 0
	must(t, r.Walk(ctx, s.ID, []string{"/hard", "./a/", "big"}, func(e *tree.Entry, _ io.Reader) error {
		if seen = append(seen, e.Path+"="+e.HardLink); e.Path == "a/b" {
			return fs.SkipDir
		}
		return nil
	}))
	if wantLines(t, seen, []string{"a=", "a/b=", "a/hard=", "big=", "hard=a/hard"}); m.read > 100_000 {
		t.Errorf("a listing fetched %d bytes", m.read)
	}

	// A directory that exists keeps its mode, and one that is gone gets its old one.
	must(t, os.Mkdir(filepath.Join(into, "a"), 0o711), os.WriteFile(filepath.Join(into, "a/other"), nil, 0o600))
	for _, missing := range []string{"a/none", "big/below", "link/file"} {
		wantError(t, failure(r.Restore(ctx, s.ID, into, RestoreOptions{Paths: []string{"a.txt", missing}})), ErrNoFile, missing)
	}
	got(r.Restore(ctx, s.ID, into, RestoreOptions{Paths: []string{"a/b/file"}}))(t)
	seen = nil
	must(t, filepath.Walk(filepath.Join(into, "a"), func(path string, info fs.FileInfo, err error) error {
		seen = append(seen, fmt.Sprintf("%s %o", path[len(into):], info.Mode().Perm()))
		return err
	}))
	wantLines(t, seen, []string{"/a 711", "/a/b 750", "/a/b/file 640", "/a/other 600"})
	if names := got(os.ReadDir(into))(t); len(names) != 1 {
		t.Errorf("restored %v", names)
	}
	wantError(t, failure(r.ReadFile(ctx, s.ID, "big", 1000)), nil, "at most 1000 bytes")
	wantError(t, failure(r.ReadFile(ctx, "0123", "big", 1000)), ErrNoSnapshot, "")
}

func TestSaveFiles(t *testing.T) {
	t.Parallel()
	ctx, repo := t.Context(), t.TempDir()
	r := got(Init(ctx, target.Dir(repo), options))(t)
	files := map[string]string{"objects": string(noise(1, 3<<20)), "keys.json": "{}", "empty": ""}
	s := got(r.SaveFiles(ctx, Meta{Manifest: noise(2, MaxManifest)}, streams(files)))(t)
	if !maps.Equal(got(contents(ctx, r, s.ID))(t), files) || resticAt(repo).run(t, "dump", "latest", "keys.json") != "{}" {
		t.Error("the files differ")
	}
	if !bytes.Equal(got(r.Snapshot(ctx, s.ID))(t).Manifest, noise(2, MaxManifest)) {
		t.Error("the manifest differs")
	}
	wantError(t, failure(r.SaveFiles(ctx, Meta{Manifest: make([]byte, MaxManifest+1)}, nil)), nil, "too large")
	wantError(t, failure(r.SaveFiles(ctx, Meta{}, streams(map[string]string{"a/b": ""}))), nil, "not the name of a file")
	broken, w := io.Pipe()
	w.CloseWithError(io.ErrUnexpectedEOF)
	wantError(t, failure(r.SaveFiles(ctx, Meta{}, map[string]io.Reader{"a": io.MultiReader(strings.NewReader("half"), broken)})), io.ErrUnexpectedEOF, "")
	if all := got(r.Snapshots(ctx))(t); len(all) != 1 {
		t.Errorf("%d snapshots", len(all))
	}
}

// A tree this large is written and read as a stream.
func TestALargeDirectory(t *testing.T) {
	t.Parallel()
	dir, repo := t.TempDir(), t.TempDir()
	for i := range 3000 {
		must(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%0240d", i)), nil, 0o644))
	}
	r := got(Init(t.Context(), target.Dir(repo), options))(t)
	save(t, r, dir)
	if n := len(got(contents(t.Context(), r, save(t, r, dir).ID))(t)); n != 3000 {
		t.Errorf("%d files", n)
	}
	resticAt(repo).run(t, "check", "--read-data")
}

// After many backups a database's pages alternate between many packs.
func TestScatteredPiecesAreFetchedAboutOnce(t *testing.T) {
	t.Parallel()
	const packs, pages = 24, 240
	ctx, dir := t.Context(), t.TempDir()
	r, m := inMemory(t)
	b := got(r.Begin(ctx, dir, BackupOptions{}))(t)
	defer b.Close()
	for round := range packs {
		for page := round; page < pages; page += packs {
			must(t, writeAt(filepath.Join(dir, "db"), int64(page)*minPage, noise(page, minPage)))
		}
		got(b.Pass(ctx))(t)
	}
	s := got(b.Commit(ctx, Meta{}))(t)
	m.read = 0
	if wantRestored(t, r, s.ID, listing(t, dir)); m.read > 2*pages*minPage {
		t.Errorf("fetched %d bytes for %d", m.read, pages*minPage)
	}
}
