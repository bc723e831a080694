package pod

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/runtime"
)

// Trouble is why a pod does not run yet, beyond what the runtime sees.
type Trouble struct {
	Refused string // its node does not take it
	Reason  string // of the last order that failed
	Message string
	Failed  int // orders, in a row
}

// Report says what has become of a pod and of its containers. serves: it is to go on here,
// or else it is not ready, whatever its containers say. alive: one of them runs.
func (p Pod) Report(now Instant, serves bool, t *Trouble) (s state.RunStatus, alive bool) {
	s.Phase = state.Pending
	begun, failed, ready := p.Begun(), false, serves
	unstarted := false // a main container has never run
	s.Initializing = !begun[min(len(p.Template.Spec.InitContainers), len(begun)-1)]
	for at, spec := range p.Containers() {
		role, seen := p.Role(at), p.Sees(spec.Name)
		if seen == nil {
			seen = &runtime.ContainerStatus{State: runtime.Created}
		}
		cs := p.reportContainer(now, at, &spec, seen, begun[at], t)
		if cs.Image == "" {
			cs.Image = spec.Image
		}
		switch role {
		case Ephemeral:
			if t, abandoned := p.abandoned[spec.Name]; abandoned {
				cs.Reason, cs.Message = waitingReason(t.Reason, t.Failed), t.Message
			}
			cs.Ready = false
			s.Ephemeral = append(s.Ephemeral, cs)
			continue
		case Main:
			s.Containers = append(s.Containers, cs)
			unstarted = unstarted || seen.State == runtime.Created && seen.Attempt == 0
		default:
			s.Init = append(s.Init, cs)
		}
		ready = ready && (cs.Ready || role == Init && !s.Initializing)
		alive = alive || seen.State == runtime.Running
		failed = failed || role != Sidecar && seen.State == runtime.Exited && seen.ExitCode != 0
		if began := seen.State == runtime.Running || role == Init; began && cs.Started != "" && (s.Started == "" || cs.Started < s.Started) {
			s.Started = cs.Started
		}
	}
	switch {
	case p.Over() && !alive && failed:
		s.Phase = state.Failed
	case p.Over() && !alive:
		s.Phase = state.Succeeded
	case len(p.Seen) > 0 && !s.Initializing && !unstarted:
		s.Phase = state.Running
	}
	s.Ready = ready
	return s, alive
}

func (p Pod) reportContainer(now Instant, at int, spec *corev1.Container, seen *runtime.ContainerStatus, begun bool, t *Trouble) state.ContainerStatus {
	name, plain := spec.Name, p.Role(at) == Init
	cs := state.ContainerStatus{
		Name: name, ID: seen.ID, Image: seen.Image, Restarts: seen.Attempt, Spared: p.spared[name], Message: seen.Message,
		ExitCode: seen.ExitCode, Started: stamp(seen.StartedAt), Finished: stamp(seen.FinishedAt),
	}
	if seen.Last != (runtime.Ended{}) {
		cs.Last = termination(seen.Last)
	}
	switch {
	case seen.State == runtime.Created && !begun:
		cs.State, cs.Reason, cs.Message = "waiting", "PodInitializing", ""
	case seen.State == runtime.Created:
		cs.State, cs.Reason, cs.Message = "waiting", "ContainerCreating", t.Message
		if len(p.Template.Spec.InitContainers) > 0 {
			cs.Reason = "PodInitializing" // until it runs, as kubelet says
		}
		if t.Reason != "" {
			cs.Reason = waitingReason(t.Reason, t.Failed)
		}
		if t.Refused != "" {
			cs.Reason = t.Refused
		}
	case seen.State == runtime.Running && plain:
		cs.State, cs.Starting = "running", true // until it has ended
	case seen.State == runtime.Running:
		w := p.watched[name]
		cs.State, cs.Ready, cs.Starting = "running", w.ready(), !w.started()
	default:
		ended := termination(seen.Ended())
		cs.State, cs.Reason, cs.Ready = "terminated", ended.Reason, plain && seen.ExitCode == 0
		if b := p.restart[name]; b != nil && b.until > now {
			cs.State, cs.Reason, cs.Message = "waiting", "CrashLoopBackOff", "waiting "+b.wait.String()+" before the next restart"
			cs.Last = ended
		}
	}
	return cs
}

func termination(e runtime.Ended) state.Termination {
	reason := "Error"
	switch {
	case e.OOMKilled:
		reason = "OOMKilled"
	case e.ExitCode == 0:
		reason = "Completed"
	}
	return state.Termination{ExitCode: e.ExitCode, Reason: reason, Message: e.Message, Started: stamp(e.StartedAt), Finished: stamp(e.FinishedAt), ID: e.ID}
}

func stamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}
