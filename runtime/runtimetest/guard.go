package runtimetest

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"holon/runtime"
	"holon/runtime/guard"
	"holon/runtime/process/proc"
	"holon/testnet/testenv"
)

// guarded makes a pod with a lease, and returns the function that sets how long that lasts from now.
func (h *harness) guarded(c runtime.Container) (runtime.Spec, func(time.Duration)) {
	spec := h.pod(c)
	dir := guard.Dir(filepath.Join(h.t.TempDir(), "leases"))
	spec.Guard = dir.Path(string(spec.ID), 1)
	return spec, func(left time.Duration) {
		h.t.Helper()
		if err := dir.Set(guard.Lease{Run: string(spec.ID), Name: spec.Name, Fence: 1, Until: guard.Now() + left}); err != nil {
			h.t.Fatal(err)
		}
	}
}

// A simulated host has no files, so it must not claim to read leases.
func testGuardsIsTrue(h *harness) {
	if info, err := h.rt.Info(h.ctx); err != nil || info.Guards == h.Simulated {
		h.t.Errorf("Guards is %v: %v", info.Guards, err)
	}
}

// wantRefused takes either an order that fails or a container that exits, as long as it says why and the program has not run.
func (h *harness) wantRefused(spec runtime.Spec, attempt int, err error) {
	h.t.Helper()
	var said string
	if err != nil {
		h.wantKind("start without a lease", err, runtime.Failed)
		said = err.Error()
	} else {
		if c := h.awaitState(spec.ID, "main", attempt, runtime.Exited); c.ExitCode != 137 {
			h.t.Errorf("without a lease: %+v, want 137", c)
		}
		said = h.logs(spec.ID, "main", all)
	}
	if !strings.Contains(said, "not started because its lease") || strings.Contains(said, "began") {
		h.t.Errorf("attempt %d without a lease says %q", attempt, said)
	}
}

func testGuardGate(h *harness) {
	spec, lasts := h.guarded(h.container("main", "echo began; exit 7"))
	h.wantRefused(spec, 0, h.rt.EnsurePod(h.ctx, spec)) // there is no file yet
	lasts(time.Hour)
	h.ensure(spec)
	if c := h.awaitState(spec.ID, "main", 0, runtime.Exited); c.ExitCode != 7 || h.logs(spec.ID, "main", all) != "began\n" {
		h.t.Errorf("with a lease: %+v, log %q", c, h.logs(spec.ID, "main", all))
	}
	lasts(0)
	h.wantRefused(spec, 1, h.rt.StartContainer(h.ctx, spec, "main", 1))
}

// family starts a guarded program with a child, and returns the function that counts the two among the host's processes.
func (h *harness) family() (spec runtime.Spec, lasts func(time.Duration), count func() int) {
	spec, lasts = h.guarded(h.container("main", "trap '' TERM HUP; sh -c 'sleep 1000; :' $MARK & exec sh -c 'sleep 1000; :' $MARK"))
	mark := "mark-" + string(spec.ID)
	spec.Containers[0].Env = []runtime.Env{{Name: "MARK", Value: mark}}
	count = func() (n int) {
		commands, _ := filepath.Glob("/proc/[0-9]*/cmdline") // the pattern is valid
		for _, path := range commands {
			if args, _ := os.ReadFile(path); bytes.Contains(args, []byte(mark)) {
				n++
			}
		}
		return n
	}
	lasts(time.Hour)
	h.ensure(spec)
	h.until("the program and its child run", func() bool { return count() >= 2 })
	return spec, lasts, count
}

// until is eventually for a time when no runtime is open.
func (h *harness) until(what string, ok func() bool) {
	h.t.Helper()
	testenv.Within(h.t, h.Patience, what, func() error { return testenv.Unless(ok()) })
}

// withoutDaemon runs f while no runtime is open.
func (h *harness) withoutDaemon(f func()) {
	if err := h.rt.Close(); err != nil {
		h.t.Fatalf("close: %v", err)
	}
	defer func() { h.rt = h.New() }()
	f()
}

func testGuardDeadline(h *harness) {
	const term = 1500 * time.Millisecond
	spec, lasts, count := h.family()
	h.withoutDaemon(func() {
		lasts(term)
		time.Sleep(term / 2) // the guard has seen that deadline
		renewed := time.Now()
		lasts(term)
		h.until("the program and its child are killed", func() bool { return count() == 0 })
		if took := time.Since(renewed); took < term {
			h.t.Errorf("killed %v after a renewal for %v", took, term)
		}
	})
	if c := h.awaitState(spec.ID, "main", 0, runtime.Exited); c.ExitCode != 137 {
		h.t.Errorf("after its lease: %+v, want 137", c)
	}
	if log := h.logs(spec.ID, "main", all); log != guard.Killed+"\n" {
		h.t.Errorf("its log is %q", log)
	}
}

// The guard is the parent of the program in both runtimes.
func testGuardKilled(h *harness) {
	spec, _, count := h.family()
	marked := func(pid int) bool {
		args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		return bytes.Contains(args, []byte("mark-"+spec.ID))
	}
	h.withoutDaemon(func() {
		var parent int
		proc.Each(func(s proc.Stat) {
			if marked(s.PID) && !marked(s.Parent) {
				parent = s.Parent
			}
		})
		if parent <= 1 {
			h.t.Fatalf("the program's parent is %d", parent)
		}
		if err := syscall.Kill(parent, syscall.SIGKILL); err != nil {
			h.t.Fatal(err)
		}
		h.until("the program and its child end with their guard", func() bool { return count() == 0 })
	})
	h.awaitState(spec.ID, "main", 0, runtime.Exited)
}
