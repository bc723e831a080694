package run

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/internal/step"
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
	began  step.Instant
}

// Hook is what a container is told once: after its start, which the shell answers with
// Hooked, or before its end, which is part of an Order.
type Hook struct {
	Target
	About   state.Key                // the pod
	Handler *corev1.LifecycleHandler // not to be changed
}

// prober asks the containers that run how they are, and tells them once that they have started.
type prober struct {
	env    *step.Env
	agenda *agenda
	table  *table
	freeze *freeze

	watched  map[state.RunID]bool // the runs with a container to be probed
	underWay int                  // attempts
	dueAt    step.Instant         // of the next attempt; 0: there is none
	resumed  resumed

	// For the next Ready.
	probes []Probe
	hooks  []Hook
}

// watch begins to probe what runs, tells those that have just started, and ends
// what does not run any more.
func (pb *prober) watch(r *record, halting bool) {
	delete(pb.watched, r.id)
	p := pb.table.pod(r)
	if r.ensured == 0 && r.wanted && len(pb.resumed.ready) > 0 && pb.resumed.ready[r.about()] && len(p.Seen) > 0 {
		delete(pb.resumed.ready, r.about())
		p.Resume(pb.env.Now)
	}
	begun, watches := p.Watch(pb.env.Now, r.wanted && !halting, r.ensured == 0)
	for _, spec := range begun {
		pb.hooks = append(pb.hooks, Hook{pb.table.target(r, spec, p.Sees(spec.Name).Attempt), r.about(), spec.Lifecycle.PostStart})
	}
	if watches {
		pb.watched[r.id], pb.dueAt = true, pb.env.Now
	}
}

// probe takes the attempts that are due, as far as there is room, and finds when the
// next one will be. Without room it is when one has ended.
func (pb *prober) probe() {
	pb.dueAt = 0
	type turn struct {
		pod.Turn
		run *record
	}
	var due []turn
	for _, id := range step.SortedKeys(pb.watched) {
		r := pb.table.runs[id]
		for _, t := range pb.table.pod(r).Turns() {
			if t.Due <= pb.env.Now {
				due = append(due, turn{t, r})
			} else {
				pb.dueAt = step.Sooner(pb.dueAt, t.Due)
			}
		}
	}
	slices.SortStableFunc(due, func(a, b turn) int { return cmp.Compare(a.Due, b.Due) })
	for _, t := range due[:min(len(due), max(probesMax-pb.underWay, 0))] {
		pb.underWay++
		p := Probe{Target: pb.table.target(t.run, t.Container, t.Attempt), began: pb.env.Now}
		if p.Kind, p.Number, p.Spec = t.Begin(pb.env.Now); pb.freeze.holds(t.run) {
			pb.answered(&p, false, true, "")
		} else {
			pb.probes = append(pb.probes, p)
		}
	}
}

func (pb *prober) answered(p *Probe, ok, void bool, output string) {
	pb.underWay, pb.dueAt = max(pb.underWay-1, 0), pb.env.Now
	r := pb.table.runs[state.RunID(p.Run)]
	if r == nil {
		return
	}
	void = void || !ok && pb.freeze.heldSince(r, p.began) // a frozen container cannot answer
	found := r.memory.Answered(&pod.Answer{Container: p.Container, Attempt: p.Attempt, Kind: p.Kind, Number: p.Number, OK: ok, Void: void})
	if found.Unhealthy {
		pb.env.Warn(r.about(), "Unhealthy", "%s probe failed: %s", p.Kind, output)
	}
	if found.Changed {
		pb.env.Journal.Note(step.ReportChanged)
	}
	if found.Moves {
		pb.agenda.dirty[r.id] = true
		pb.agenda.podsChanged()
	}
}

// told ends a container whose hook has failed. It is started again if its policy says so.
func (pb *prober) told(h *Hook, ok bool, output string) {
	r := pb.table.runs[state.RunID(h.Run)]
	if r == nil {
		return
	}
	known, fails := r.memory.Told(h.Container, h.Attempt, ok)
	if !known {
		return
	}
	pb.dueAt, pb.agenda.dirty[r.id] = pb.env.Now, true
	pb.agenda.podsChanged()
	if fails {
		pb.env.Warn(r.about(), "FailedPostStartHook", "postStart hook of container %s failed: %s", h.Container, output)
	}
}

// audit looks for a container that runs and is not probed, and for an attempt
// that is due and that nobody makes.
func (pb *prober) audit(say step.Say) {
	for id, r := range pb.table.runs {
		watches := false
		p := pb.table.pod(r)
		for _, spec := range p.Containers() {
			seen := p.Sees(spec.Name)
			runs := pod.Watched(&spec) && r.wanted && seen != nil && seen.State == runtime.Running
			if watches = watches || runs; !pb.agenda.dirty[id] && runs != p.Watches(spec.Name) {
				say("container %s of run %s is to be probed: %v", spec.Name, id, runs)
			}
		}
		if !pb.agenda.dirty[id] && pb.watched[id] != watches {
			say("run %s is probed: %v, and has a container that is to be: %v", id, pb.watched[id], watches)
		}
		for _, t := range p.Turns() {
			if pb.underWay < probesMax && (pb.dueAt == 0 || pb.dueAt > t.Due) {
				say("a probe of run %s is due at %v, and nobody looks before %v", id, t.Due, pb.dueAt)
			}
		}
	}
}
