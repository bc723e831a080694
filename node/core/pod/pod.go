// Package pod follows one pod on its node: whose turn it is among its containers, what its
// probes say, when a container that has ended starts again, and what is reported of all that.
//
// What the runtime sees is the truth about containers. Beside it there is a Memory of what it
// cannot tell: attempts of probes, back-offs, since when the pod has been ready. Nothing here
// gives an order; the core does, by what a Pod answers.
package pod

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/runtime"
)

// Instant is a point on the core's clock.
type Instant = time.Duration

// Pod is a pod as it is now.
type Pod struct {
	Template *corev1.PodTemplateSpec // nil: nobody knows
	Seen     []runtime.ContainerStatus
	*Memory
}

// Memory is what a node knows of a pod that the runtime does not. The zero value is that of
// one it has just heard of.
type Memory struct {
	watched map[string]*watched // containers with probes or hooks
	restart map[string]*backoff
	spared  map[string]int // see state.ContainerStatus; nil: this daemon has made the pod
	start   start
	warm    Instant // since when it has been ready; 0: it is not

	abandoned map[string]Trouble // ephemeral containers that could not start
	replaced  []replacement
}

// Containers are those of a pod in the order in which they begin.
func (p Pod) Containers() []corev1.Container {
	if p.Template == nil {
		return nil // an orphan
	}
	return state.Containers(&p.Template.Spec)
}

// Role is what a container is for its pod.
type Role uint8

// The roles.
const (
	Main      Role = iota
	Init           // ends before others begin
	Sidecar        // runs beside the others, and ends after them
	Ephemeral      // was added to look at the others
)

// Role is that of the container at a place in Containers.
func (p Pod) Role(at int) Role {
	switch inits := p.Template.Spec.InitContainers; {
	case at >= len(inits)+len(p.Template.Spec.Containers):
		return Ephemeral
	case at >= len(inits):
		return Main
	case state.Sidecar(&inits[at]):
		return Sidecar
	}
	return Init
}

// Sees is what the runtime sees of a container; nil: nothing.
func (p Pod) Sees(container string) *runtime.ContainerStatus {
	if i := slices.IndexFunc(p.Seen, func(s runtime.ContainerStatus) bool { return s.Name == container }); i >= 0 {
		return &p.Seen[i]
	}
	return nil
}

// runs reports whether a container does.
func runs(seen *runtime.ContainerStatus) bool { return seen != nil && seen.State == runtime.Running }

// Serves reports whether all main containers run and are ready.
func (p Pod) Serves() bool {
	for at, spec := range p.Containers() {
		if p.Role(at) == Main && (!runs(p.Sees(spec.Name)) || !p.watched[spec.Name].ready()) {
			return false
		}
	}
	return true
}

// LastRunning is the place of the last container that runs, whose turn it is to end when they
// end one by one; -1: none runs.
func (p Pod) LastRunning() int {
	for at, spec := range slices.Backward(p.Containers()) {
		if runs(p.Sees(spec.Name)) {
			return at
		}
	}
	return -1
}
