package run

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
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

// watchContainers begins to probe what runs, tells those that have just started, and ends
// what does not run any more.
func (rn *Runner) watchContainers(r *record) {
	delete(rn.probing, r.id)
	p := rn.pod(r)
	if r.ensured == 0 && r.wanted && len(rn.resumed.ready) > 0 && rn.resumed.ready[r.about()] && len(p.Seen) > 0 {
		delete(rn.resumed.ready, r.about())
		p.Resume(rn.env.Now)
	}
	begun, watches := p.Watch(rn.env.Now, r.wanted && rn.shutdown != halting, r.ensured == 0)
	for _, spec := range begun {
		rn.out.Hooks = append(rn.out.Hooks, Hook{rn.target(r, spec, p.Sees(spec.Name).Attempt), r.about(), spec.Lifecycle.PostStart})
	}
	if watches {
		rn.probing[r.id], rn.probeAt = true, rn.env.Now
	}
}

// probe takes the attempts that are due, as far as there is room, and finds when the
// next one will be. Without room it is when one has ended.
func (rn *Runner) probe() {
	rn.probeAt = 0
	type turn struct {
		pod.Turn
		run *record
	}
	var due []turn
	for _, id := range step.SortedKeys(rn.probing) {
		r := rn.runs[id]
		for _, t := range rn.pod(r).Turns() {
			if t.Due <= rn.env.Now {
				due = append(due, turn{t, r})
			} else {
				rn.probeAt = step.Sooner(rn.probeAt, t.Due)
			}
		}
	}
	slices.SortStableFunc(due, func(a, b turn) int { return cmp.Compare(a.Due, b.Due) })
	for _, t := range due[:min(len(due), max(probesMax-rn.probes, 0))] {
		rn.probes++
		p := Probe{Target: rn.target(t.run, t.Container, t.Attempt), began: rn.env.Now}
		if p.Kind, p.Number, p.Spec = t.Begin(rn.env.Now); rn.isPaused(t.run) {
			rn.Probed(&p, false, true, "")
		} else {
			rn.out.Probes = append(rn.out.Probes, p)
		}
	}
}

// Probed takes the result of an attempt. void: it could not be made.
func (rn *Runner) Probed(p *Probe, ok, void bool, output string) {
	rn.probes, rn.probeAt = max(rn.probes-1, 0), rn.env.Now
	r := rn.runs[state.RunID(p.Run)]
	if r == nil {
		return
	}
	void = void || !ok && rn.pausedSince(r, p.began) // a frozen container cannot answer
	found := r.memory.Answered(&pod.Answer{Container: p.Container, Attempt: p.Attempt, Kind: p.Kind, Number: p.Number, OK: ok, Void: void})
	if found.Unhealthy {
		rn.env.Warn(r.about(), "Unhealthy", "%s probe failed: %s", p.Kind, output)
	}
	if found.Changed {
		rn.env.Journal.Note(step.ReportChanged)
	}
	if found.Moves {
		rn.dirty[r.id] = true
		rn.podsChanged()
	}
}

// killCondemned ends a container whose liveness or startup probe has failed, or the hook
// after its start, and reports whether there was one.
func (rn *Runner) killCondemned(r *record) bool {
	p := rn.pod(r)
	bad := p.Condemned()
	if bad == nil {
		return false
	}
	name, then := p.Containers()[bad.At].Name, ", will be restarted"
	if p.PolicyOf(name) == corev1.RestartPolicyNever {
		then = ""
	}
	rn.env.Info(r.about(), "Killing", "Container %s %s%s", name, bad.Why, then)
	end := workload.Grace(r.template)
	if bad.Grace != nil {
		end = time.Duration(*bad.Grace) * time.Second
	}
	rn.order(r, Order{Kind: Kill, Container: name, Attempt: bad.Attempt, Grace: end, Ends: [][]Ending{{rn.ending(r, bad.At)}}})
	return true
}
