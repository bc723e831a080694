package runtimetest

import (
	"context"
	"maps"
	"slices"
	"time"

	"holon/runtime"
)

// SetCannotFreeze makes the host one without a freezer, or with one again.
func (h *Host) SetCannotFreeze(cannot bool) { h.cannotFreeze = cannot }

// Freeze stops the time of a pod's programs: they neither print nor exit. The pod
// stays frozen through CrashDaemon, but not through Crash, Stop or StopContainer.
func (h *Host) Freeze(now time.Duration, id runtime.RunID) error {
	h.advance(now)
	if err := h.refuse(now, OpFreeze, id, ""); err != nil {
		return err
	}
	op, pod := "freeze pod "+string(id), h.pods[id]
	switch {
	case pod == nil:
		return h.refused(runtime.NotFound, op, "no such pod")
	case pod.suspended:
		return h.refused(runtime.Failed, op, "the pod is suspended")
	case h.cannotFreeze:
		return h.refused(runtime.CannotFreeze, op, "this host has no freezer")
	case pod.stopping:
		return h.refused(runtime.Failed, op, "the pod is being stopped")
	}
	pod.frozen, pod.heldTo = true, now
	return nil
}

// Thaw undoes Freeze.
func (h *Host) Thaw(now time.Duration, id runtime.RunID) error {
	h.advance(now)
	if err := h.refuse(now, OpThaw, id, ""); err != nil {
		return err
	}
	if pod := h.pods[id]; pod != nil {
		if pod.suspended {
			return h.refused(runtime.Failed, "thaw pod "+string(id), "the pod is suspended")
		}
		pod.frozen = false
	}
	return nil
}

// Suspend is that of a runtime.Suspender, and so works while the runtime is down.
func (h *Host) Suspend(now time.Duration, s runtime.Suspension) {
	h.advance(now)
	for _, id := range slices.Sorted(maps.Keys(h.pods)) {
		pod := h.pods[id]
		pod.suspended, pod.heldTo = slices.Contains(s.Frozen, id), now
		if slices.Contains(s.Killed, id) {
			pod.kill(now)
		}
	}
	h.advance(now)
}

func (p *simPod) kill(now time.Duration) {
	for _, c := range p.containers {
		if c.state == runtime.Running {
			c.killAt = now
		}
	}
}

func (p *simPod) thawToStop(now time.Duration) {
	if p.suspended {
		p.kill(now)
	}
	p.frozen, p.suspended = false, false
}

// IsFrozen is the truth about a pod, also while the runtime is down.
func (h *Host) IsFrozen(id runtime.RunID) bool { return h.pods[id] != nil && h.pods[id].frozen }

// Frozen is what the runtime answers: the frozen pods in order, or Unavailable while down.
func (h *Host) Frozen() (ids []runtime.RunID, err error) {
	if h.down {
		return nil, h.refused(runtime.Unavailable, "list frozen pods", "the runtime does not answer")
	}
	for id, pod := range h.pods {
		if pod.frozen {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids, nil
}

// hold puts off all that the programs of a frozen pod were going to do, by the time that has passed.
func (p *simPod) hold(now time.Duration) {
	later := func(at *time.Duration) {
		if *at > p.heldTo && *at != Never {
			*at += now - p.heldTo
		}
	}
	for _, c := range p.containers {
		later(&c.startAt)
		later(&c.exitAt)
		for i := range c.lines {
			later(&c.lines[i].at)
		}
	}
	p.heldTo = now
}

var _ runtime.Freezer = (*simRuntime)(nil)

func (r *simRuntime) Freeze(_ context.Context, id runtime.RunID) (err error) {
	r.s.Do(func(h *Host, now time.Duration) { err = h.Freeze(now, id) })
	return err
}

func (r *simRuntime) Thaw(_ context.Context, id runtime.RunID) (err error) {
	r.s.Do(func(h *Host, now time.Duration) { err = h.Thaw(now, id) })
	return err
}

func (r *simRuntime) Frozen(context.Context) (ids []runtime.RunID, err error) {
	r.s.look(func(h *Host, _ time.Duration) { ids, err = h.Frozen() })
	return ids, err
}
