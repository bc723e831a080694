package replicated

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/disk"
	"holon/node/disk/agent"
	"holon/node/internal/shell/health"
	"holon/runtime"
	"holon/testnet/testenv"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == agent.Verb {
		os.Exit(agent.Main(os.Args[2:], filepath.Base(os.Args[0]), func(string) {}))
	}
	testenv.IsolateRoot()
	os.Exit(m.Run())
}

const uid = "d9041009-09d1-4d75-acca-04b17ba4b3eb"

var first, second = state.FoundedBy("pvc-"+uid, "peer"), state.FoundedBy("pvc-"+uid+"-2", "peer")

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectKind(t *testing.T, what string, err error, want runtime.Kind) {
	t.Helper()
	if err == nil || runtime.KindOf(err) != want {
		t.Errorf("%s: %v, want %s", what, err, want)
	}
}

// daemon is the part with a core that only listens.
type daemon struct {
	*Disks
	t     *testing.T
	stop  func()
	first chan disk.Report
}

func newEngine(t *testing.T) *Engine {
	self, err := os.Executable()
	must(t, err)
	dir := t.TempDir()
	e := &Engine{Dirs: agent.DirsOf(dir), Program: self, Version: filepath.Base(self), Listen: netip.MustParseAddr("127.0.0.1")}
	e.Kept, e.Start = runtime.Kept(filepath.Join(dir, "kept")), func() error {
		c := exec.Command(e.Program, agent.Verb, dir)
		if err := c.Start(); err != nil {
			return err
		}
		go c.Wait()
		return nil
	}
	t.Cleanup(func() { must(t, e.Dirs.Kill(context.Background())) })
	return e
}

func start(t *testing.T, e *Engine, host core.Host, request string) *daemon {
	claims := cache.New(1, 1, func(uint64) error { return nil })
	must(t, claims.Apply([]cache.Object{{Key: cache.Key{Resource: state.Claims, Namespace: "default", Name: "data"}, Token: 1, Source: cache.Decoded{
		"metadata": map[string]any{"uid": uid}, "spec": map[string]any{"resources": map[string]any{"requests": map[string]any{"storage": request}}},
	}}}, nil))
	d := &daemon{t: t, first: make(chan disk.Report, 1)}
	var once sync.Once
	d.Disks = New(Config{
		Engine: e, Cache: claims, Host: func() core.Host { return host }, Log: slog.New(slog.DiscardHandler),
		Health: health.New(health.Config{}),
		Local: runtime.DirStore{
			Dir: e.Kept, InUse: func(context.Context, string) (bool, error) { return false, nil }, Explain: func(_ string, err error) error { return err },
		},
		Tell: func(_ context.Context, ev core.Event) bool {
			once.Do(func() { d.first <- ev.(core.DisksReported).Report })
			return true
		},
	})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { d.Run(ctx) })
	d.stop = func() { cancel(); running.Wait() }
	t.Cleanup(d.stop)
	return d
}

func (d *daemon) eventually(what string, good func(*disk.Report) bool) {
	d.t.Helper()
	if d.await(d.t.Context(), 2*time.Minute, good); !good(d.last.Load()) {
		d.t.Fatalf("waited in vain for %s: %+v", what, d.last.Load())
	}
}

func (d *daemon) mount(name string, term uint64) string {
	d.Order([]disk.Order{{Volume: name, Serial: term, Role: disk.Primary, Term: term, Mount: true}})
	d.eventually("the mount", func(r *disk.Report) bool { return stateOf(r, name).Mount == disk.Mounted })
	dir, err := d.Store().Locate(d.t.Context(), name)
	must(d.t, err)
	return dir
}

func TestANodeWithoutImagesStartsNoProcess(t *testing.T) {
	e := newEngine(t)
	e.Start = func() error { t.Error("a process is started"); return nil }
	d := start(t, e, core.Host{Witness: true}, "16Mi")
	if r := <-d.first; !strings.Contains(r.Unable, "witness") || r.Key == [32]byte{} || r.Address != "" {
		t.Errorf("the first report is %+v", r)
	}
	d.Order([]disk.Order{{Volume: first, Serial: 1}})
	expectKind(t, "a volume on a witness", d.Store().Create(t.Context(), first), runtime.CannotMount)
}

func TestImagesAreReportedAlsoWithoutAProcess(t *testing.T) {
	e := newEngine(t)
	testenv.Need(t, testenv.That("a tmpfs", testenv.Unless(e.Dirs.Run != "")))
	d := start(t, e, core.Host{}, "16Mi")
	d.Order([]disk.Order{{Volume: first, Serial: 1, Role: disk.Copy, Size: 16 << 20}})
	d.eventually("an empty copy", func(r *disk.Report) bool { return stateOf(r, first).Inconsistent && r.Address != "" })
	if err := d.Store().Rename(t.Context(), first, second); err == nil {
		t.Error("an empty copy has become a volume")
	}
	d.stop()
	must(t, e.Dirs.Kill(t.Context()))
	e.Start = func() error { return errors.New("no memory") }
	r := <-start(t, e, core.Host{}, "16Mi").first
	if s := stateOf(&r, first); s.ID == "" || !strings.Contains(s.Problem, "no memory") {
		t.Errorf("the first report is %+v", r)
	}
}

func TestMountedImagesAreVolumes(t *testing.T) {
	e, ctx := newEngine(t), t.Context()
	why := e.Dirs.Unable()
	testenv.Need(t, testenv.Time, testenv.FullSpeed, testenv.Root, testenv.FUSE, testenv.That("to mount images", testenv.Unless(why == "", why)))
	d := start(t, e, core.Host{}, "15Ti")
	expectKind(t, "a volume larger than the disk", d.Store().Create(ctx, first), runtime.NoDiskSpace)
	d.stop()
	d = start(t, e, core.Host{}, "20Mi")
	s := d.Store()
	staged, err := s.Stage(ctx, "in")
	must(t, err)
	path := func(name string) string { return filepath.Join(staged, name) }
	must(t, os.WriteFile(path("a"), []byte(strings.Repeat("x", 21<<20)), 0o640))
	if err := s.Commit(ctx, "in", first); err == nil || !strings.Contains(err.Error(), "do not fit") {
		t.Errorf("too many files: %v", err)
	}
	if left, _ := filepath.Glob(filepath.Join(e.Dirs.Data, agent.ImagesName, "*", "*")); len(left) > 0 {
		t.Errorf("failures have left %v", left)
	}
	must(t, errors.Join(os.Truncate(path("a"), 3), os.Link(path("a"), path("b")), os.Symlink("a", path("c")), os.Chmod(staged, 0o700)))
	must(t, errors.Join(s.Commit(ctx, "in", first), s.Create(ctx, first), s.Create(ctx, "local")))
	expectKind(t, "a second commit", s.Commit(ctx, "in", first), runtime.NotFound)
	if names, err := s.List(ctx); !slices.Equal(names, []string{"local", first}) || stateOf(d.last.Load(), first).Size != 20<<20 {
		t.Errorf("the volumes are %v (%v), and the report is %+v", names, err, d.last.Load())
	}
	_, err = s.Locate(ctx, first)
	expectKind(t, "the files of an unmounted volume", err, runtime.NotFound)
	for _, made := range []bool{false, true} {
		if e.Kept.Attach(&runtime.Volume{Claim: first, Made: made}, filepath.Join(t.TempDir(), "pod")) == nil {
			t.Error("a pod gets a volume that is not mounted")
		}
	}

	d.mount(first, 1)
	d.stop()
	next := filepath.Join(e.Dirs.Data, "next")
	must(t, os.Symlink(e.Program, next))
	e.Program, e.Version = next, "next"
	d = start(t, e, core.Host{}, "20Mi")
	if r := <-d.first; stateOf(&r, first).Mount != disk.Mounted {
		t.Errorf("the first report of the next daemon is %+v", r)
	}
	s = d.Store()
	d.Order([]disk.Order{{Volume: first, Serial: 2, Role: disk.Primary, Term: 1}})
	must(t, s.Rename(ctx, first, second))
	dir := d.mount(second, 1)
	a, _ := os.Stat(filepath.Join(string(e.Kept), second, "c"))
	b, _ := os.Stat(filepath.Join(dir, "b"))
	top, _ := os.Stat(dir)
	if size, _ := s.Size(ctx, second); !os.SameFile(a, b) || b.Mode() != 0o640 || top.Mode().Perm() != 0o700 || size != 6 {
		t.Errorf("the files are %v and %v in %v, with %d bytes", a, b, top, size)
	}
	if err := d.carryOut(ctx, agent.Change{From: second}); err == nil {
		t.Error("a mounted volume was removed")
	}
	d.Order([]disk.Order{{Volume: second, Serial: 3}})
	must(t, s.Remove(ctx, second))
	d.eventually("the end of the process", func(r *disk.Report) bool { return len(r.Volumes) == 0 && !e.Dirs.Running() })
	if _, err := os.Lstat(filepath.Join(string(e.Kept), second)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("its link stays: %v", err)
	}
}
