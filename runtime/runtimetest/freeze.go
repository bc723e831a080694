package runtimetest

import (
	"slices"
	"strings"
	"time"

	"holon/runtime"
)

func (h *harness) freezer() runtime.Freezer {
	h.t.Helper()
	f, ok := h.rt.(runtime.Freezer)
	if !ok {
		h.t.Skipf("%T is not a runtime.Freezer, which is optional", h.rt)
	}
	return f
}

// freeze reports false if the fixture says that the host cannot, and the runtime agrees.
func (h *harness) freeze(id runtime.RunID) bool {
	h.t.Helper()
	err := h.freezer().Freeze(h.ctx, id)
	if h.NoFreezer {
		h.wantKind("Freeze without a freezer", err, runtime.CannotFreeze)
	} else if err != nil {
		h.t.Fatalf("Freeze: %v", err)
	}
	h.wantFrozen(id, !h.NoFreezer)
	return !h.NoFreezer
}

func (h *harness) thaw(id runtime.RunID) {
	h.t.Helper()
	if err := h.freezer().Thaw(h.ctx, id); err != nil {
		h.t.Fatalf("Thaw: %v", err)
	}
	h.wantFrozen(id, false)
}

func (h *harness) wantFrozen(id runtime.RunID, want bool) {
	h.t.Helper()
	ids, err := h.freezer().Frozen(h.ctx)
	if err != nil || slices.Contains(ids, id) != want {
		h.t.Fatalf("Frozen returns %v, %v; want %s in it: %v", ids, err, id, want)
	}
}

// testFreezeOutlivesDaemon: the next daemon finds a frozen pod running, and can thaw it.
func testFreezeOutlivesDaemon(h *harness) {
	h.wantKind("Freeze of no pod", h.freezer().Freeze(h.ctx, "nosuchpod"), runtime.NotFound)
	h.thaw("nosuchpod")
	spec := h.pod(h.container("main", forever), h.container("gone", "exit 0"))
	h.ensure(spec)
	before := h.awaitState(spec.ID, "main", 0, runtime.Running)
	h.awaitState(spec.ID, "gone", 0, runtime.Exited)
	h.thaw(spec.ID)
	if !h.freeze(spec.ID) {
		return
	}
	h.freeze(spec.ID)

	if err := h.rt.Close(); err != nil {
		h.t.Fatalf("Close: %v", err)
	}
	h.rt = h.New()
	h.wantFrozen(spec.ID, true)
	h.ensure(spec)
	h.awaitState(spec.ID, "main", 0, runtime.Running)
	h.thaw(spec.ID)
	if after := h.awaitState(spec.ID, "main", 0, runtime.Running); after.ID != before.ID {
		h.t.Errorf("the container is now %+v, was %+v", after, before)
	}
}

// testStopThaws: a frozen program gets to handle its SIGTERM.
func testStopThaws(h *harness) {
	const obeys = "trap 'exit 7' TERM; echo ready; while :; do sleep 0.05; done"
	spec := h.pod(h.container("one", obeys), h.container("other", obeys))
	h.ensure(spec)
	h.awaitLog(spec.ID, "one", "ready")
	h.awaitLog(spec.ID, "other", "ready")
	if !h.freeze(spec.ID) {
		return
	}
	if err := h.rt.StopContainer(h.ctx, spec.ID, "one", 0, h.Patience); err != nil {
		h.t.Fatalf("StopContainer: %v", err)
	}
	if c := h.awaitState(spec.ID, "one", 0, runtime.Exited); c.ExitCode != 7 {
		h.t.Errorf("the exit code is %d, want the 7 of its handler", c.ExitCode)
	}
	h.wantFrozen(spec.ID, false)

	h.freeze(spec.ID)
	h.stop(spec.ID, time.Hour) // the test times out if nothing thaws it
	h.gone(spec.ID)
	h.wantFrozen(spec.ID, false)
}

// testFreezeStopsWriters: no process of any container writes while the pod is frozen, and other pods go on.
func testFreezeStopsWriters(h *harness) {
	writer := func(name string) runtime.Container {
		return h.container(name, "(while :; do echo tick; sleep 0.01; done) & wait")
	}
	spec, clock := h.pod(writer("one"), writer("other")), h.pod(h.container("main", "while :; do echo tick; sleep 0.02; done"))
	h.ensure(spec)
	h.ensure(clock)
	ticks := func(id runtime.RunID, container string) int { return strings.Count(h.logs(id, container, all), "tick") }
	awaitTicks := func(id runtime.RunID, container string) {
		h.t.Helper()
		want := ticks(id, container) + 10
		h.eventually(container+" goes on", func() bool { return ticks(id, container) >= want }, func() string { return "it prints nothing" })
	}
	awaitTicks(spec.ID, "one")
	awaitTicks(spec.ID, "other")
	if !h.freeze(spec.ID) {
		return
	}
	h.wantFrozen(clock.ID, false)
	awaitTicks(clock.ID, "main") // also lets the logs catch up
	before := ticks(spec.ID, "one") + ticks(spec.ID, "other")
	awaitTicks(clock.ID, "main")
	if after := ticks(spec.ID, "one") + ticks(spec.ID, "other"); after != before {
		h.t.Errorf("the frozen pod has written %d lines", after-before)
	}
	h.thaw(spec.ID)
	awaitTicks(spec.ID, "one")
	awaitTicks(spec.ID, "other")
}

// testThawLater: a pod thaws although the daemon does nothing, and the runtime goes on with it.
func testThawLater(h *harness) {
	thawer, ok := h.rt.(runtime.Thawer)
	if !ok {
		h.t.Skipf("%T is not a runtime.Thawer, which is optional", h.rt)
	}
	spec := h.pod(h.container("main", forever))
	h.ensure(spec)
	h.awaitState(spec.ID, "main", 0, runtime.Running)
	if !h.freeze(spec.ID) {
		return
	}
	dismiss, err := thawer.ThawLater(h.ctx, []runtime.RunID{spec.ID}, 0)
	if err != nil {
		h.t.Fatalf("ThawLater: %v", err)
	}
	defer dismiss()
	h.eventually("the pod thaws", func() bool {
		ids, err := h.freezer().Frozen(h.ctx)
		return err == nil && !slices.Contains(ids, spec.ID)
	}, func() string { return "it is frozen" })
	h.awaitState(spec.ID, "main", 0, runtime.Running)
}
