package core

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

// Hooked tells how a hook after a start went. Output says more of one that failed.
type Hooked struct {
	Hook   Hook
	OK     bool
	Output string
}

// Ending is one attempt of a container that an order ends, and what it is told before;
// nil: nothing.
type Ending struct {
	Container string
	Attempt   int
	PreStop   *Hook
}

// target is where an attempt of a container is reached.
func (c *Core) target(r *run, spec *corev1.Container, attempt int) Target {
	return Target{Run: runtime.RunID(r.id), Container: spec.Name, Attempt: attempt, Ports: spec.Ports, IP: c.addressOf(r)}
}

// hooked takes the outcome of a hook. A container whose hook fails is ended, and started
// again if its policy says so.
func (c *Core) hooked(ev Hooked) {
	n := &c.runner
	r := n.runs[state.RunID(ev.Hook.Run)]
	if r == nil {
		return
	}
	known, fails := r.memory.Told(ev.Hook.Container, ev.Hook.Attempt, ev.OK)
	if !known {
		return
	}
	n.probeAt, n.stirred[r.id] = c.now, true
	c.changed(podsHere)
	if fails {
		c.fact(true, r.about(), "FailedPostStartHook", "postStart hook of container %s failed: %s", ev.Hook.Container, ev.Output)
	}
}

// ending is that of the container at a place in a pod, which runs.
func (c *Core) ending(r *run, at int) Ending {
	p := c.runner.pod(r)
	spec := &p.Containers()[at]
	e := Ending{Container: spec.Name, Attempt: p.Sees(spec.Name).Attempt}
	if spec.Lifecycle != nil && spec.Lifecycle.PreStop != nil {
		e.PreStop = &Hook{c.target(r, spec, e.Attempt), r.about(), spec.Lifecycle.PreStop}
	}
	return e
}

// endings lists the containers of a pod that run, in groups that end one after the other:
// sidecars after all others, the last one first. Nil: they end at once, and there is
// nothing to tell them.
func (c *Core) endings(r *run) (groups [][]Ending) {
	inTurn, p := c.runner.shutdown == halting, c.runner.pod(r) // the pod stays, so each container has to be named
	groups = [][]Ending{nil}
	for at, spec := range slices.Backward(p.Containers()) {
		if seen := p.Sees(spec.Name); seen == nil || seen.State != runtime.Running {
			continue
		}
		e := c.ending(r, at)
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
func (c *Core) stopOf(r *run) Order {
	o := Order{Kind: Stop, Grace: r.grace(), Ends: c.endings(r)}
	if !r.evicted && c.index.services.leadTo(r.workload, podName(r.workload, r.slot.ID, r.revision, r.id)) {
		o.Notice = min(noticeMax, o.Grace/2)
	}
	return o
}

// endLast ends the last one of a pod's containers that runs, and reports whether there
// was one. The next one has its turn when it has ended.
func (c *Core) endLast(r *run) bool {
	at := c.runner.pod(r).LastRunning()
	if at < 0 {
		return false
	}
	e := c.ending(r, at)
	c.fact(false, r.about(), "Killing", "Stopping container %s", e.Container)
	c.order(r, Order{Kind: Kill, Container: e.Container, Attempt: e.Attempt, Grace: r.grace(), Ends: [][]Ending{{e}}})
	return true
}
