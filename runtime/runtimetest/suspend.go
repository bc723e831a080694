package runtimetest

import (
	"cmp"
	"slices"
	"strings"

	"holon/runtime"
)

// ticker is a pod that prints while it runs, beside one that tells the time.
type ticker struct {
	*harness
	id, clock runtime.RunID
}

func newTicker(h *harness) ticker {
	h.t.Helper()
	if info, err := h.rt.Info(h.ctx); err != nil {
		h.t.Fatalf("Info: %v", err)
	} else if !info.Suspends {
		h.t.Skipf("%T suspends no pods here, which is optional", h.rt)
	}
	const ticks = "trap 'exit 7' TERM; (while :; do echo tick; sleep 0.02; done) & wait"
	spec, clock := h.pod(h.container("main", ticks)), h.pod(h.container("main", ticks))
	h.ensure(spec)
	h.ensure(clock)
	t := ticker{h, spec.ID, clock.ID}
	t.goesOn(t.id)
	return t
}

func (t ticker) ticks(id runtime.RunID) int { return strings.Count(t.logs(id, "main", all), "tick") }

func (t ticker) goesOn(id runtime.RunID) {
	t.t.Helper()
	want := t.ticks(id) + 10
	t.eventually("it goes on", func() bool { return t.ticks(id) >= want }, func() string { return "it prints nothing" })
}

// standsStill returns how often the pod has ticked.
func (t ticker) standsStill() int {
	t.t.Helper()
	t.goesOn(t.clock) // also lets the logs catch up
	before := t.ticks(t.id)
	t.goesOn(t.clock)
	if after := t.ticks(t.id); after != before {
		t.t.Fatalf("the frozen pod has written %d lines", after-before)
	}
	return before
}

// suspend returns whether the pod was listed as suspended before.
func (t ticker) suspend(s runtime.Suspension) (was bool) {
	t.t.Helper()
	pods, err := t.rt.Pods(t.ctx)
	if err = cmp.Or(err, t.rt.(runtime.Suspender).Suspend(s)); err != nil {
		t.t.Fatalf("Suspend: %v", err)
	}
	return slices.ContainsFunc(pods, func(p runtime.Status) bool { return p.ID == t.id && p.Suspended })
}

// testSuspensionLasts: neither a new daemon nor the end of a backup lets the pod go on, and its own end does not end a backup's freeze.
func testSuspensionLasts(h *harness) {
	t := newTicker(h)
	frozen := runtime.Suspension{Frozen: []runtime.RunID{t.id}}
	t.suspend(frozen)
	if err := h.rt.Close(); err != nil {
		h.t.Fatalf("Close: %v", err)
	}
	h.rt = h.New()
	h.wantKind("Thaw of a suspended pod", h.freezer().Thaw(h.ctx, t.id), runtime.Failed)
	h.wantKind("Freeze of a suspended pod", h.freezer().Freeze(h.ctx, t.id), runtime.Failed)
	t.standsStill()
	if !t.suspend(runtime.Suspension{}) {
		h.t.Error("the next daemon does not list it as suspended")
	}
	t.goesOn(t.id)

	h.freeze(t.id)
	t.suspend(frozen)
	t.suspend(runtime.Suspension{})
	t.standsStill()
	h.thaw(t.id)
	t.goesOn(t.id)
}

// testSuspendedPodsDieFrozen: one that is killed or stopped does not get to its handler of SIGTERM.
func testSuspendedPodsDieFrozen(h *harness) {
	for _, end := range []func(ticker){
		func(t ticker) { t.suspend(runtime.Suspension{Killed: []runtime.RunID{t.id}}) },
		func(t ticker) {
			if err := h.rt.StopContainer(h.ctx, t.id, "main", 0, h.Patience); err != nil {
				h.t.Fatalf("StopContainer: %v", err)
			}
		},
	} {
		t := newTicker(h)
		t.suspend(runtime.Suspension{Frozen: []runtime.RunID{t.id}})
		before := t.standsStill()
		end(t)
		if c := h.awaitState(t.id, "main", 0, runtime.Exited); c.ExitCode != 137 || t.ticks(t.id) != before {
			h.t.Errorf("it has written %d more lines, and ended with %d", t.ticks(t.id)-before, c.ExitCode)
		}
	}
}
