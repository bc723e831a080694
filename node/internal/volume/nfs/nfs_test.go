package nfs

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"holon/runtime"
)

// fakeHost mounts nothing, and notes what it was asked.
type fakeHost struct {
	mu              sync.Mutex
	points          map[string]string // the arguments of each mount
	rootless, bare  bool
	refusal, looked error
	lies            bool          // mount succeeds without mounting
	hang            chan struct{} // if not nil, look waits for it
}

func (h *fakeHost) privileged() bool { return !h.rootless }
func (h *fakeHost) hasClient() bool  { return !h.bare }

func (h *fakeHost) mounted(point string) (bool, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.points[point] != "", nil
}

func (h *fakeHost) mount(_ context.Context, arguments []string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if last := len(arguments) - 1; h.refusal == nil && !h.lies {
		h.points[arguments[last]] = strings.Join(arguments[:last], " ")
	}
	return h.refusal
}

func (h *fakeHost) look(string) error {
	if h.hang != nil {
		<-h.hang
	}
	return h.looked
}

func (h *fakeHost) unmount(point string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.points, point)
	return nil
}

type rig struct {
	*Mounter
	t      *testing.T
	fake   *fakeHost
	server net.Listener
	port   string
}

func newRig(t *testing.T) *rig {
	server, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	r := &rig{Mounter: New(filepath.Join(t.TempDir(), "mounts")), t: t, fake: &fakeHost{points: map[string]string{}}, server: server}
	r.host, r.port = r.fake, fmt.Sprint("port=", server.Addr().(*net.TCPAddr).Port)
	return r
}

// start returns the volume as the runtime gets it; nil if it gets none.
func (r *rig) start(ctx context.Context, run runtime.RunID) (got *runtime.Volume, err error) {
	spec := runtime.Spec{ID: run, Volumes: []runtime.Volume{{
		Name: "media", ReadOnly: true, NFS: &runtime.NFS{Server: "127.0.0.1", Path: "/media", Options: []string{"soft,addr=nas", r.port}},
	}}}
	err = r.With(ctx, spec, runtime.Info{Name: "podman", Routable: true}, func(spec runtime.Spec) error {
		got = &spec.Volumes[0]
		return nil
	})
	return got, err
}

func (r *rig) fails(ctx context.Context, kind runtime.Kind, words string) {
	r.t.Helper()
	if got, err := r.start(ctx, "a"); got != nil || runtime.KindOf(err) != kind || !strings.Contains(fmt.Sprint(err), words) {
		r.t.Errorf("the runtime gets %+v, and the error is %v of kind %s; want %s with %q", got, err, runtime.KindOf(err), kind, words)
	}
}

func TestARuntimeSeesAPathOfTheHost(t *testing.T) {
	r := newRig(t)
	got, err := r.start(t.Context(), "a")
	point := filepath.Join(r.dir, "a", "media")
	if err != nil || got.NFS != nil || got.Claim != "" || got.Local || *got.HostPath != (runtime.HostPath{Path: point, Type: "Directory"}) {
		t.Fatalf("%+v, %v", got, err)
	}
	if want := "-t nfs -o soft," + r.port + ",ro,addr=127.0.0.1 127.0.0.1:/media"; r.fake.points[point] != want {
		t.Errorf("mount %s, want %s", r.fake.points[point], want)
	}
	r.fake.looked, r.fake.points[point] = errors.New("stale file handle"), "the old one"
	if _, err := r.start(t.Context(), "a"); err != nil || r.fake.points[point] == "the old one" {
		t.Errorf("a stale mount stays: %v", err)
	}
	if err := r.Release(t.Context(), "a"); err != nil || len(r.fake.points) > 0 {
		t.Errorf("%v, and mounted is %v", err, r.fake.points)
	}
}

func TestNoPodStartsWithoutItsShare(t *testing.T) {
	r := newRig(t)
	r.fake.lies = true
	r.fails(t.Context(), runtime.BadMount, "nothing is mounted")
	r.fake.refusal = errors.New("access denied by server")
	r.fails(t.Context(), runtime.BadMount, "access denied by server; check that the server exports")
	r.fake.bare = true
	r.fails(t.Context(), runtime.CannotMount, "no NFS client")
	_ = r.server.Close()
	r.fails(t.Context(), runtime.BadMount, "mount 127.0.0.1:/media: the NFS server does not answer")
	r.fake.rootless = true
	r.fails(t.Context(), runtime.CannotMount, "runs as root")
}

func TestAShareThatHangsHoldsUpNothing(t *testing.T) {
	r := newRig(t)
	if _, err := r.start(t.Context(), "a"); err != nil {
		t.Fatal(err)
	}
	r.fake.hang = make(chan struct{})
	defer close(r.fake.hang)
	soon, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	for _, ctx := range []context.Context{soon, t.Context(), t.Context()} {
		r.fails(ctx, runtime.BadMount, "does not answer")
	}
	if len(r.calls) != 1 {
		t.Errorf("left behind: %v", r.calls)
	}
	if err := r.Release(t.Context(), "a"); err != nil {
		t.Error(err)
	}
}

func TestOnlyEmptyMountPointsOfGonePodsAreRemoved(t *testing.T) {
	r := newRig(t)
	for _, run := range []runtime.RunID{"runs", "gone", "written"} {
		if _, err := r.start(t.Context(), run); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(r.dir, "written", "media", "photo")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r.Mounter = New(r.dir) // the next daemon
	r.host = r.fake
	if _, err := r.start(t.Context(), "starting"); err != nil {
		t.Fatal(err)
	}
	if err := r.Sweep(t.Context(), []runtime.Status{{ID: "runs"}}); err == nil || !strings.Contains(err.Error(), "written") {
		t.Errorf("it says %v", err)
	}
	left, _ := filepath.Glob(filepath.Join(r.dir, "*"))
	if _, err := os.Stat(file); err != nil || len(left) != 3 || len(r.fake.points) != 2 {
		t.Errorf("%v; left are %v, and mounted %v", err, left, r.fake.points)
	}
}
