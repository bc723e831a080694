package core

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/pod"
	"holon/runtime"
)

// probesMax bounds the attempts under way at once; those most overdue go first.
const probesMax = 64

// Target is a container that is asked or told something.
type Target struct {
	Run       runtime.RunID
	Container string
	Attempt   int // of the container
	Ports     []corev1.ContainerPort
	IP        string // the pod's address; empty: only the runtime reaches it
}

// Probe is one attempt of a probe. The shell answers every one with Probed.
type Probe struct {
	Target
	Kind   string
	Number uint64
	Spec   *corev1.Probe // not to be changed
}

// Probed tells how an attempt went. Void: it could not be made. Output says more of
// one that failed.
type Probed struct {
	Probe    Probe
	OK, Void bool
	Output   string
}

// watchContainers begins to probe what runs, tells those that have just started, and ends
// what does not run any more.
func (c *Core) watchContainers(r *run) {
	n := &c.runner
	delete(n.probing, r.id)
	p := n.pod(r)
	if r.ensured == 0 && r.wanted && len(c.resumed.ready) > 0 && c.resumed.ready[r.about()] && len(p.Seen) > 0 {
		delete(c.resumed.ready, r.about())
		p.Resume(c.now)
	}
	begun, watches := p.Watch(c.now, r.wanted && n.shutdown != halting, r.ensured == 0)
	for _, spec := range begun {
		c.out.Hook = append(c.out.Hook, Hook{c.target(r, spec, p.Sees(spec.Name).Attempt), r.about(), spec.Lifecycle.PostStart})
	}
	if watches {
		n.probing[r.id], n.probeAt = true, c.now
	}
}

// probe takes the attempts that are due, as far as there is room, and finds when the
// next one will be. Without room it is when one has ended.
func (c *Core) probe() {
	n := &c.runner
	n.probeAt = 0
	type turn struct {
		pod.Turn
		run *run
	}
	var due []turn
	for _, id := range sortedKeys(n.probing) {
		r := n.runs[id]
		for _, t := range n.pod(r).Turns() {
			if t.Due <= c.now {
				due = append(due, turn{t, r})
			} else {
				n.probeAt = sooner(n.probeAt, t.Due)
			}
		}
	}
	slices.SortStableFunc(due, func(a, b turn) int { return cmp.Compare(a.Due, b.Due) })
	for _, t := range due[:min(len(due), max(probesMax-n.probes, 0))] {
		n.probes++
		p := Probe{Target: c.target(t.run, t.Container, t.Attempt)}
		p.Kind, p.Number, p.Spec = t.Begin(c.now)
		c.out.Probe = append(c.out.Probe, p)
	}
}

// probed takes the result of an attempt.
func (c *Core) probed(ev Probed) {
	n, p := &c.runner, &ev.Probe
	n.probes, n.probeAt = max(n.probes-1, 0), c.now
	r := n.runs[state.RunID(p.Run)]
	if r == nil {
		return
	}
	found := r.memory.Answered(&pod.Answer{Container: p.Container, Attempt: p.Attempt, Kind: p.Kind, Number: p.Number, OK: ev.OK, Void: ev.Void})
	if found.Unhealthy {
		c.fact(true, r.about(), "Unhealthy", "%s probe failed: %s", p.Kind, ev.Output)
	}
	if found.Changed {
		c.changed(ownWord)
	}
	if found.Moves {
		n.stirred[r.id] = true
		c.changed(podsHere)
	}
}

// killCondemned ends a container whose liveness or startup probe has failed, or the hook
// after its start, and reports whether there was one.
func (c *Core) killCondemned(r *run) bool {
	p := c.runner.pod(r)
	bad := p.Condemned()
	if bad == nil {
		return false
	}
	name, then := p.Containers()[bad.At].Name, ", will be restarted"
	if p.PolicyOf(name) == corev1.RestartPolicyNever {
		then = ""
	}
	c.fact(false, r.about(), "Killing", "Container %s %s%s", name, bad.Why, then)
	end := grace(r.template)
	if bad.Grace != nil {
		end = time.Duration(*bad.Grace) * time.Second
	}
	c.order(r, Order{Kind: Kill, Container: name, Attempt: bad.Attempt, Grace: end, Ends: [][]Ending{{c.ending(r, bad.At)}}})
	return true
}
