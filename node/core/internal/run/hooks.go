package run

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/pod"
	"holon/runtime"
)

// Hook is what a container is told once: after its start, which the shell answers with
// Hooked, or before its end, which is part of an Order.
type Hook struct {
	Target
	About   state.Key                // the pod
	Handler *corev1.LifecycleHandler // not to be changed
}

// Ending is one attempt of a container that an order ends, and what it is told before;
// nil: nothing.
type Ending struct {
	Container string
	Attempt   int
	PreStop   *Hook
}

// target is where an attempt of a container is reached.
func (rn *Runner) target(r *record, spec *corev1.Container, attempt int) Target {
	return Target{Run: runtime.RunID(r.id), Container: spec.Name, Attempt: attempt, Ports: spec.Ports, IP: rn.addressOf(r)}
}

// Hooked takes the outcome of a hook. A container whose hook fails is ended, and started
// again if its policy says so.
func (rn *Runner) Hooked(h *Hook, ok bool, output string) {
	r := rn.runs[state.RunID(h.Run)]
	if r == nil {
		return
	}
	known, fails := r.memory.Told(h.Container, h.Attempt, ok)
	if !known {
		return
	}
	rn.probeAt, rn.dirty[r.id] = rn.env.Now, true
	rn.podsChanged()
	if fails {
		rn.env.Warn(r.about(), "FailedPostStartHook", "postStart hook of container %s failed: %s", h.Container, output)
	}
}

func (rn *Runner) ending(r *record, at int) Ending {
	p := rn.pod(r)
	spec := &p.Containers()[at]
	e := Ending{Container: spec.Name, Attempt: p.Sees(spec.Name).Attempt}
	if spec.Lifecycle != nil && spec.Lifecycle.PreStop != nil {
		e.PreStop = &Hook{rn.target(r, spec, e.Attempt), r.about(), spec.Lifecycle.PreStop}
	}
	return e
}

// endings lists the containers of a pod that run, in groups that end one after the other:
// sidecars after all others, the last one first. Nil: they end at once, and there is
// nothing to tell them.
func (rn *Runner) endings(r *record) (groups [][]Ending) {
	inTurn, p := rn.shutdown == halting, rn.pod(r) // the pod stays, so each container has to be named
	groups = [][]Ending{nil}
	for at, spec := range slices.Backward(p.Containers()) {
		if seen := p.Sees(spec.Name); seen == nil || seen.State != runtime.Running {
			continue
		}
		e := rn.ending(r, at)
		inTurn = inTurn || e.PreStop != nil || p.Role(at) == pod.Sidecar
		if p.Role(at) == pod.Sidecar {
			groups = append(groups, []Ending{e})
		} else {
			groups[0] = append(groups[0], e)
		}
	}
	if !inTurn {
		return nil
	}
	return groups
}

// noticeMax is how long others have to hear that a pod behind a Service ends. They do within a quarter of a second.
const noticeMax = time.Second

// stopOf is the order that ends a run.
func (rn *Runner) stopOf(r *record) Order {
	o := Order{Kind: Stop, Grace: r.grace(), Ends: rn.endings(r)}
	// A pod that stops for the move of its data has no successor to which connections could go meanwhile.
	if !r.evicted && !rn.storage.Held(rn.mounts(r)) && rn.services.LeadTo(r.workload, r.name()) {
		o.Notice = min(noticeMax, o.Grace/2)
	}
	return o
}

// endLast ends the last one of a pod's containers that runs, and reports whether there
// was one. The next one has its turn when it has ended.
func (rn *Runner) endLast(r *record) bool {
	at := rn.pod(r).LastRunning()
	if at < 0 {
		return false
	}
	e := rn.ending(r, at)
	rn.env.Info(r.about(), "Killing", "Stopping container %s", e.Container)
	rn.order(r, Order{Kind: Kill, Container: e.Container, Attempt: e.Attempt, Grace: r.grace(), Ends: [][]Ending{{e}}})
	return true
}
