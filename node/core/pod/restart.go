package pod

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/runtime"
)

// Restart back-off as Kubernetes': the first restart at once, then 10 s, doubled
// up to 5 min, forgotten after 10 min without a crash.
const (
	backoffFirst = 10 * time.Second
	backoffMax   = 5 * time.Minute
	backoffReset = 10 * time.Minute
)

type backoff struct {
	attempt int
	last    Instant // when the newest attempt was ordered
	wait    time.Duration
	until   Instant
}

// NextRestart is the first container that has exited and is to start again now; nil: none
// is. waits: one before it has to wait.
func (p Pod) NextRestart(now Instant) (next *runtime.ContainerStatus, waits bool) {
	begun := p.Begun()
	for at, container := range p.Containers() {
		seen := p.Sees(container.Name)
		if seen == nil || seen.State != runtime.Exited || !begun[at] || !p.restarts(seen) {
			continue
		}
		if p.mayRestart(seen, now) {
			return seen, waits
		}
		waits = true
	}
	return nil, waits
}

// restarts reports whether a container that has exited is started again. One that was
// condemned is, even if it took its leave with code 0.
func (p Pod) restarts(seen *runtime.ContainerStatus) bool {
	policy, w := p.PolicyOf(seen.Name), p.watched[seen.Name]
	ended := w != nil && w.attempt == seen.Attempt && w.condemned != "" || p.replacing(seen) != ""
	return restarts(policy, seen.ExitCode) || ended && policy != corev1.RestartPolicyNever
}

func restarts(policy corev1.RestartPolicy, exitCode int) bool {
	switch policy {
	case corev1.RestartPolicyNever:
		return false
	case corev1.RestartPolicyOnFailure:
		return exitCode != 0
	}
	return true
}

// spare notes, at the first sight of a pod that a former daemon has made, which attempts are over. Nobody has seen how they ended,
// and an exit code does not tell a crash from a shutdown.
func (p Pod) spare() {
	if p.spared != nil || len(p.Seen) == 0 {
		return
	}
	p.spared = map[string]int{}
	for i := range p.Seen {
		if seen := &p.Seen[i]; seen.State == runtime.Exited {
			p.spared[seen.Name] = seen.Attempt + 1
		} else if seen.Attempt > 0 {
			p.spared[seen.Name] = seen.Attempt
		}
	}
}

// mayRestart advances the back-off of a container that has exited and reports
// whether its time has come.
func (m *Memory) mayRestart(seen *runtime.ContainerStatus, now Instant) bool {
	b := m.restart[seen.Name]
	if b == nil {
		b = &backoff{attempt: -1}
		if m.restart == nil {
			m.restart = map[string]*backoff{}
		}
		m.restart[seen.Name] = b
	}
	if seen.Attempt < m.spared[seen.Name] {
		return true
	}
	if b.attempt != seen.Attempt { // a new crash
		switch {
		case b.attempt < 0 || now-b.last >= backoffReset:
			b.wait = 0
		case b.wait == 0:
			b.wait = backoffFirst
		default:
			b.wait = min(2*b.wait, backoffMax)
		}
		b.attempt = seen.Attempt
		b.until = 0
		if b.wait > 0 {
			b.until = now + b.wait
		}
	}
	if b.until > now {
		return false
	}
	b.until, b.last = 0, now
	return true
}

// Pauses are until when containers wait to be started again; 0: one does not. Whoever finds
// that a pause is over may end it.
func (m *Memory) Pauses() (until []*Instant) {
	for _, b := range m.restart {
		until = append(until, &b.until)
	}
	return until
}
