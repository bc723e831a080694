package process

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/runtime"
	"holon/runtime/process/proc"
	"holon/runtime/process/shim"
)

// buildShim builds holon-shim as the Makefile does.
func buildShim(t testing.TB) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "holon-shim")
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", path, "./shim/cmd")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// Each daemon adopts the shims of its predecessors, whichever program they run, and keeps only its own program.
func TestShimsOutliveTheirProgram(t *testing.T) {
	cfg := testConfig(t)
	cleaned(t, cfg.Dir)
	built := buildShim(t)
	shims := map[runtime.RunID]proc.ID{}
	for i, content := range []string{"", built, built + "of the next version"} {
		r := open(t, cfg)
		r.program.content = content
		spec := shPod(fmt.Sprint("p", i), "exec sleep 1000")
		ensure(t, r, spec)
		shims[spec.ID] = newestOf(t, r, spec.ID, "c0").Shim
		if name := proc.Name(shims[spec.ID].PID); strings.HasPrefix(name, "holon-shim") != (content != "") {
			t.Errorf("the shim of daemon %d is %s", i, name)
		}
		for id, want := range shims {
			code, err := r.Exec(ctx, id, "c0", runtime.ExecOptions{Command: []string{"sh", "-c", "exit 7"}})
			if got := newestOf(t, r, id, "c0").Shim; got != want || code != 7 || err != nil {
				t.Errorf("daemon %d, pod %s: shim %v, want %v; exec: %d, %v", i, id, got, want, code, err)
			}
		}
		r.Close()
	}
	if files, err := os.ReadDir(shimDir(cfg.Dir)); err != nil || len(files) != 1 {
		t.Errorf("programs: %v, %v", files, err)
	}
}

const scriptShim = "#!/bin/sh\nexit 0\n"

func programIn(dir, content string, log io.Writer) *shimProgram {
	return &shimProgram{dir: shimDir(dir), content: content, fallback: []string{"holon", "shim"}, log: slog.New(slog.NewTextHandler(log, nil))}
}

func TestShimProgramIsRepaired(t *testing.T) {
	for name, c := range map[string]struct {
		damage  func(path string) error
		restart bool
	}{
		"zeroed by a power cut": {func(path string) error { return os.WriteFile(path, make([]byte, len(scriptShim)), 0) }, true},
		"not yet renamed":       {func(path string) error { return os.Rename(path, filepath.Join(filepath.Dir(path), ".new-1")) }, true},
		"not executable":        {func(path string) error { return os.Chmod(path, 0o600) }, false},
		"deleted":               {func(path string) error { return os.RemoveAll(filepath.Dir(path)) }, false},
	} {
		dir := t.TempDir()
		p := programIn(dir, scriptShim, t.Output())
		path := p.command()[0]
		if filepath.Dir(path) != shimDir(dir) {
			t.Fatalf("the shim is %s", path)
		}
		if err := c.damage(path); err != nil {
			t.Fatal(err)
		}
		if c.restart {
			p = programIn(dir, scriptShim, t.Output())
		}
		again := p.command()[0]
		files, _ := os.ReadDir(shimDir(dir))
		if err := exec.Command(path).Run(); err != nil || again != path || len(files) != 1 {
			t.Errorf("%s: the shim is %s among %v: %v", name, again, files, err)
		}
	}
}

func TestShimProgramIsWrittenOnce(t *testing.T) {
	dir := t.TempDir()
	first, err1 := os.Stat(programIn(dir, scriptShim, t.Output()).command()[0])
	second, err2 := os.Stat(programIn(dir, scriptShim, t.Output()).command()[0])
	if err := errors.Join(err1, err2); err != nil || !os.SameFile(first, second) {
		t.Errorf("the second daemon did not keep the file: %v", err)
	}
}

// The kernel refuses this program as it refuses any on a noexec mount.
func TestShimProgramFallsBack(t *testing.T) {
	var log strings.Builder
	p := programIn(t.TempDir(), "#!/dev/null\n", &log)
	for range 2 {
		if argv := p.command("run"); !slices.Equal(argv, []string{"holon", "shim", "run"}) {
			t.Errorf("argv is %q", argv)
		}
	}
	if strings.Count(log.String(), "permission denied") != 1 {
		t.Errorf("want one warning: %s", &log)
	}
	p.content, p.retryAt = scriptShim, time.Time{}
	if argv := p.command(); len(argv) != 1 {
		t.Errorf("at the next try, argv is %q", argv)
	}
}

func TestShimKinds(t *testing.T) {
	for kind, want := range map[shim.Kind]runtime.Kind{
		shim.BadCommand: runtime.BadCommand, shim.BadSpec: runtime.BadSpec, shim.Failed: runtime.Failed,
		shim.NoAddress: runtime.NoAddress, shim.OutOfMemory: runtime.OutOfMemory, shim.PortTaken: runtime.PortTaken,
	} {
		wantKind(t, string(kind), shimError("start", kind, io.EOF), want)
	}
}
