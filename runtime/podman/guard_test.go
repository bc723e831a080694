//go:build remote

package podman

import (
	"debug/elf"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holon/runtime"
	"holon/runtime/guard"
)

var testGuard string

// findGuard takes this program, as holon does without holon-shim. Under the race detector that needs a C library, so it builds holon-shim.
func findGuard(dir string) (err error) {
	if testGuard, err = os.Executable(); err != nil {
		return err
	}
	self, err := elf.Open(testGuard)
	if err != nil {
		return err
	}
	defer self.Close()
	if self.Section(".interp") == nil {
		return nil
	}
	testGuard = filepath.Join(dir, "holon-shim")
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", testGuard, "../process/shim/cmd")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build the guard: %w: %s", err, out)
	}
	return os.Chmod(testGuard, 0o755)
}

func withLease(t *testing.T, spec runtime.Spec, left time.Duration) runtime.Spec {
	t.Helper()
	dir := guard.Dir(filepath.Join(t.TempDir(), "leases"))
	if err := dir.Set(guard.Lease{Run: string(spec.ID), Until: guard.Now() + left}); err != nil {
		t.Fatal(err)
	}
	spec.Guard = dir.Path(string(spec.ID), 0)
	return spec
}

func TestTheGuardIsAnInit(t *testing.T) {
	r := newRuntime(t, "guard", "n1")
	spec := withLease(t, pod(t, r, "init", `trap 'kill -USR1 $$$$' TERM
		orphan=$(sh -c 'true & echo $!'); while test -e /proc/$orphan; do sleep 0.05; done
		set -- $(cat /proc/self/stat); test $8 = $$$$ && echo foreground nice ${19}$HOLON_GUARD_YIELD.
		echo 2>/dev/null >`+guard.MountPath+` || echo ready
		while :; do sleep 0.05; done`), time.Hour)
	c := &spec.Containers[0]
	c.Command[0], c.TTY, c.Stdin, c.CPULimit = "sh", true, true, 1000
	c.Security = runtime.Security{User: ptr(int64(1000)), ReadOnlyRoot: true, NoNewPrivs: true, Drop: []string{"ALL"}}

	shared := spec
	shared.ShareIDs = true
	if err := r.EnsurePod(t.Context(), shared); runtime.KindOf(err) != runtime.BadSpec {
		t.Errorf("with shared process IDs: %v", err)
	}
	if err := r.EnsurePod(t.Context(), spec); err != nil {
		t.Fatal(err)
	}
	log := func() string { return logOf(t, r, spec.ID, runtime.LogOptions{Tail: -1}) }
	await(t, r, "an orphan is reaped, and the lease is read-only", func() bool { return strings.Contains(log(), "ready") })
	want := "foreground"
	if limitsCPU(os.Geteuid() == 0) {
		want += " nice 19."
	}
	if !strings.Contains(log(), want) {
		t.Errorf("the program must have the terminal, and yield to its guard: %q", log())
	}
	if err := r.StopContainer(t.Context(), spec.ID, "main", 0, 20*time.Second); err != nil {
		t.Fatal(err)
	}
	if got := awaitState(t, r, spec.ID, 0, runtime.Exited); got.ExitCode != 138 {
		t.Errorf("SIGTERM, which it answers with SIGUSR1: %+v", got)
	}
}
