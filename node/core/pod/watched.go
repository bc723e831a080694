package pod

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// watched is a container with probes or a hook after its start while one attempt of it
// runs, and until the next.
type watched struct {
	attempt   int
	running   bool
	telling   bool   // the hook after its start is under way
	condemned string // why it has to end; empty: it has not
	grace     *int64 // which it has then; nil: the pod's
	probers   []prober
}

func hasProbe(c *corev1.Container) bool {
	return c.StartupProbe != nil || c.LivenessProbe != nil || c.ReadinessProbe != nil
}

func hasHook(c *corev1.Container) bool { return c.Lifecycle != nil && c.Lifecycle.PostStart != nil }

// Watched reports whether a container has to be watched while it runs.
func Watched(c *corev1.Container) bool { return hasProbe(c) || hasHook(c) }

// verdictOf is what its probe of a kind says, and whether it has one.
func (w *watched) verdictOf(kind probeKind) (v verdict, has bool) {
	if w == nil {
		return undecided, false
	}
	for i := range w.probers {
		if w.probers[i].kind == kind {
			return w.probers[i].verdict, true
		}
	}
	return undecided, false
}

// started and ready are of a container that runs.
func (w *watched) started() bool {
	v, has := w.verdictOf(startupProbe)
	return (!has || v == passes) && (w == nil || !w.telling)
}

func (w *watched) ready() bool {
	v, has := w.verdictOf(readinessProbe)
	return w.started() && (!has || v == passes)
}

func watch(c *corev1.Container, attempt int, now Instant, adopted bool) *watched {
	w := &watched{attempt: attempt}
	for kind, p := range []*corev1.Probe{startupProbe: c.StartupProbe, livenessProbe: c.LivenessProbe, readinessProbe: c.ReadinessProbe} {
		if p != nil {
			w.probers = append(w.probers, newProber(probeKind(kind), withVariables(p, c.Env), now, adopted))
		}
	}
	return w
}

// Watch begins to watch what runs, and ends what does not any more; wanted: it is to go on
// here. A container that this daemon has not started was found running; found: it has
// started none of the pod. Those that are in begun have just started and are to be told, by
// their hooks; watches: something is watched now.
//
// Until a hook has succeeded its container is not started: what comes after a sidecar waits,
// and so do probes. Main containers start at once; none waits for another one's hook. One
// that a daemon finds running has had its hook: nobody knows better, and twice is worse.
func (p Pod) Watch(now Instant, wanted, found bool) (begun []*corev1.Container, watches bool) {
	if found {
		p.spare()
	}
	all := p.Containers()
	for i := range all {
		spec := &all[i]
		if !Watched(spec) {
			delete(p.watched, spec.Name) // of a template of before: a settled conflict may change a bare pod's
			continue
		}
		w, seen := p.watched[spec.Name], p.Sees(spec.Name)
		running := wanted && runs(seen)
		if running && (w == nil || w.attempt != seen.Attempt) {
			adopted := found && p.restart[spec.Name] == nil
			w = watch(spec, seen.Attempt, now, adopted)
			if hasHook(spec) && !adopted {
				w.telling, begun = true, append(begun, spec)
			}
			if p.watched == nil {
				p.watched = map[string]*watched{}
			}
			p.watched[spec.Name] = w
		}
		if w == nil {
			continue
		}
		w.running = running && w.attempt == seen.Attempt
		watches = watches || w.running
	}
	return begun, watches
}

// Resume begins to watch a pod that was ready when the former daemon ended. It stays ready until its probes say otherwise,
// by their usual thresholds.
func (p Pod) Resume(now Instant) {
	p.Watch(now, true, true)
	for _, w := range p.watched {
		for i := range w.probers {
			w.probers[i].resume()
		}
	}
}

// Watches reports whether a container is watched in its present attempt.
func (p Pod) Watches(container string) bool {
	w, seen := p.watched[container], p.Sees(container)
	return w != nil && w.running && seen != nil && w.attempt == seen.Attempt
}

// Told takes how the hook after the start of a container went. known: somebody waited for
// that; fails: the container has to end on account of it.
func (m *Memory) Told(container string, attempt int, ok bool) (known, fails bool) {
	w := m.watched[container]
	if w == nil || w.attempt != attempt || !w.telling {
		return false, false
	}
	w.telling = false
	if ok || !w.running {
		return true, false
	}
	w.condemned = "failed its postStart hook"
	return true, true
}

// Turn is a probe whose next attempt waits for nothing but the time.
type Turn struct {
	Container *corev1.Container
	Attempt   int // of the container
	Due       Instant
	prober    *prober
}

// Turns are those of a pod.
func (p Pod) Turns() (turns []Turn) {
	all := p.Containers()
	for i := range all {
		spec := &all[i]
		w := p.watched[spec.Name]
		if w == nil || !w.running || w.telling || w.condemned != "" {
			continue
		}
		for at := range w.probers {
			if due := w.probers[at].waits(w.started()); due != 0 {
				turns = append(turns, Turn{spec, w.attempt, due, &w.probers[at]})
			}
		}
	}
	return turns
}

// Begin takes the turn: number names the attempt.
func (t *Turn) Begin(now Instant) (kind string, number uint64, spec *corev1.Probe) {
	return t.prober.kind.String(), t.prober.begin(now), t.prober.spec
}

// Answer is how an attempt of a probe went. Void: it could not be made.
type Answer struct {
	Container string
	Attempt   int // of the container
	Kind      string
	Number    uint64
	OK, Void  bool
}

// Finding is what follows from an Answer.
type Finding struct {
	Unhealthy bool // it is the first failure in a row
	Changed   bool // the pod is not what it was
	Moves     bool // a container has to end, or has started, for which another may have waited
}

// Answered takes the answer of an attempt.
func (m *Memory) Answered(a *Answer) (f Finding) {
	w := m.watched[a.Container]
	if w == nil || w.attempt != a.Attempt {
		return f
	}
	for i := range w.probers {
		if w.probers[i].kind.String() == a.Kind {
			return w.judge(&w.probers[i], a)
		}
	}
	return f
}

// judge draws the consequences of an answer.
func (w *watched) judge(p *prober, a *Answer) (f Finding) {
	void := a.Void || !w.running // what an attempt says that was overtaken by the end is of no use
	f.Changed = p.end(a.Number, a.OK, void)
	f.Unhealthy = !a.OK && !void && p.row == 1
	if f.Moves = f.Changed && p.kind != readinessProbe; f.Moves && p.verdict == fails {
		w.condemned, w.grace = fmt.Sprintf("failed %s probe", strings.ToLower(p.kind.String())), p.spec.TerminationGracePeriodSeconds
	}
	return f
}

// Condemned is a container that has to end as its liveness or startup probe has failed, or
// the hook after its start.
type Condemned struct {
	At      int // its place among Containers
	Attempt int
	Why     string
	Grace   *int64 // in seconds; nil: the pod's
}

// Condemned is the first one that runs; nil: there is none.
func (p Pod) Condemned() *Condemned {
	for at, spec := range p.Containers() {
		if w := p.watched[spec.Name]; w != nil && w.running && w.condemned != "" {
			return &Condemned{at, w.attempt, w.condemned, w.grace}
		}
		if seen := p.Sees(spec.Name); runs(seen) && p.replacing(seen) != "" && p.PolicyOf(spec.Name) != corev1.RestartPolicyNever {
			return &Condemned{at, seen.Attempt, p.replacing(seen), nil}
		}
	}
	return nil
}

// Unasked reports whether a container that was found running is about to be asked for
// the first time.
func (m *Memory) Unasked() bool {
	for _, w := range m.watched {
		for i := range w.probers {
			if p := &w.probers[i]; w.running && p.adopted && (p.underWay || p.waits(w.started()) != 0) {
				return true
			}
		}
	}
	return false
}
