package convert

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/volume/rebind"
	"holon/runtime"
)

var data = state.MakeKey(state.Claims, "shop", "data")

// bench has a claim whose pod writes a last line as it stops, and plays the core.
type bench struct {
	*Converter
	runtime.DirStore
	t         *testing.T
	size      int64
	held      bool
	bound     string
	stopping  func() error
	committed error
}

func (b *bench) Commit(ctx context.Context, staged, name string) error {
	if b.committed != nil {
		return b.committed
	}
	return b.DirStore.Commit(ctx, staged, name)
}

func (b *bench) file(volume string) string {
	dir, err := b.Locate(b.t.Context(), volume)
	if err != nil {
		b.t.Fatal(err)
	}
	return filepath.Join(dir, "log")
}

func (b *bench) ask(_ context.Context, op core.Op) (ack core.Ack, err error) {
	switch op := op.(type) {
	case core.ConvertVolume:
		ack.Converting = &core.Converting{Rebinding: core.Rebinding{Claim: data, Converts: state.Binding{Node: "n1", Volume: "old"}}, Size: b.size, Stopped: b.held}
		if op.Stop && !b.held {
			b.held, err = true, errors.Join(os.WriteFile(b.file("old"), []byte("first\nlast\n"), 0o600), b.stopping())
		}
	case core.EndConversion:
		b.held = false
	case core.BeginRebind:
		ack.Binding.Volume = "new"
	case core.EndRebind:
		if _, err := b.Locate(b.t.Context(), "new"); err == nil && b.held {
			b.bound = "new"
		}
	}
	return ack, err
}

func newBench(t *testing.T) *bench {
	b := &bench{t: t, size: 64 << 20, bound: "old", stopping: func() error { return nil }, DirStore: runtime.DirStore{Dir: runtime.Kept(t.TempDir())}}
	b.Converter = &Converter{next: make(chan *job, 1), cfg: Config{
		Node: "n1", Scratch: t.TempDir(), Log: slog.New(slog.DiscardHandler), Store: b, Ask: b.ask, Record: func(core.Fact) {},
		Binder: rebind.New(rebind.Config{Ask: b.ask, Observe: func(context.Context) {}}),
	}}
	if err := b.Create(t.Context(), "old"); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(b.file("old"), []byte("first\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return b
}

// play converts the claim, and checks that its pod may run again and that nothing is left staged.
func (b *bench) play() holonv1.VolumeConversion {
	b.t.Helper()
	if r, err := b.answer(b.t.Context(), question{Claim: data, Class: "replicated"}); err != nil || r.Stays != "" {
		b.t.Fatalf("%+v, %v", r, err)
	}
	b.run(b.t.Context(), <-b.next)
	if left, err := b.Staged(b.t.Context()); b.held || len(left) > 0 || err != nil {
		b.t.Errorf("held: %v; staged: %v, %v", b.held, left, err)
	}
	return b.look(question{Claim: data}).Conversion
}

func TestTheNewVolumeHasWhatThePodsWroteLast(t *testing.T) {
	b := newBench(t)
	status := b.play()
	if got, err := os.ReadFile(b.file(b.bound)); status.Phase != holonv1.ConversionDone || b.bound != "new" || string(got) != "first\nlast\n" {
		t.Errorf("%+v; %s has %q (%v)", status, b.bound, got, err)
	}
}

func TestAFailureLeavesTheClaimItsVolume(t *testing.T) {
	for says, plant := range map[string]func(*bench){
		"no room in the image": func(b *bench) { b.committed = errors.New("no room in the image") },
		"another primary":      func(b *bench) { b.stopping = func() error { return errors.New("another primary") } },
		"it was cancelled":     func(b *bench) { b.stopping = func() error { b.look(question{Claim: data, Cancel: true}); return nil } },
	} {
		b := newBench(t)
		plant(b)
		if status := b.play(); status.Phase != holonv1.ConversionFailed || !strings.Contains(status.Message, says) || b.bound != "old" {
			t.Errorf("%s: %+v, and the claim has %s", says, status, b.bound)
		}
	}
}

func TestWhatCannotWorkIsRefusedBeforeAPodStops(t *testing.T) {
	b := newBench(t)
	refused := func(claim state.Key, says string) {
		t.Helper()
		if r, err := b.answer(t.Context(), question{Claim: claim, Class: "replicated"}); err != nil || !strings.Contains(r.Stays, says) || b.held {
			t.Errorf("%+v, %v; want %q", r, err, says)
		}
	}
	b.size = 8 << 20
	refused(data, "raise the request to at least 9Mi")
	b.size = 1 << 60
	refused(data, "on the disk of n1")
	b.size = 64 << 20
	if r, err := b.answer(t.Context(), question{Claim: data, Class: "replicated"}); err != nil || r.Stays != "" {
		t.Fatalf("%+v, %v", r, err)
	}
	refused(state.MakeKey(state.Claims, "shop", "other"), "is converting a volume already")
}
