package run

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/workload"
	"holon/node/core/pod"
	"holon/runtime"
)

// Ending is one attempt of a container that an order ends, and what it is told before;
// nil: nothing.
type Ending struct {
	Container string
	Attempt   int
	PreStop   *Hook
}

// stopper ends pods and single containers: in their order, with their hooks and within their grace periods.
type stopper struct {
	env      *step.Env
	storage  *storage.Storage
	services Services
	table    *table
	outbox   *outbox

	shutdown shutdownPhase // of the machine
}

func (so *stopper) halting() bool { return so.shutdown == halting }

func (so *stopper) ending(r *record, at int) Ending {
	p := so.table.pod(r)
	spec := &p.Containers()[at]
	e := Ending{Container: spec.Name, Attempt: p.Sees(spec.Name).Attempt}
	if spec.Lifecycle != nil && spec.Lifecycle.PreStop != nil {
		e.PreStop = &Hook{so.table.target(r, spec, e.Attempt), r.about(), spec.Lifecycle.PreStop}
	}
	return e
}

// endings lists the containers of a pod that run, in groups that end one after the other:
// sidecars after all others, the last one first. Nil: they end at once, and there is
// nothing to tell them.
func (so *stopper) endings(r *record) (groups [][]Ending) {
	inTurn, p := so.halting(), so.table.pod(r) // the pod stays, so each container has to be named
	groups = [][]Ending{nil}
	for at, spec := range slices.Backward(p.Containers()) {
		if seen := p.Sees(spec.Name); seen == nil || seen.State != runtime.Running {
			continue
		}
		e := so.ending(r, at)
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

// stop ends a run and removes its pod.
func (so *stopper) stop(r *record) {
	r.stopped = true
	so.outbox.give(r, so.stopOf(r))
}

// stopOf is the order that ends a run.
func (so *stopper) stopOf(r *record) Order {
	o := Order{Kind: Stop, Grace: r.grace(), Ends: so.endings(r)}
	// A pod that stops for the move of its data has no successor to which connections could go meanwhile.
	if !r.evicted && !so.storage.Held(so.table.mounts(r)) && so.services.LeadTo(r.workload, r.name()) {
		o.Notice = min(noticeMax, o.Grace/2)
	}
	return o
}

// endLast ends the last one of a pod's containers that runs, and reports whether there
// was one. The next one has its turn when it has ended.
func (so *stopper) endLast(r *record) bool {
	at := so.table.pod(r).LastRunning()
	if at < 0 {
		return false
	}
	e := so.ending(r, at)
	so.env.Info(r.about(), "Killing", "Stopping container %s", e.Container)
	so.outbox.give(r, Order{Kind: Kill, Container: e.Container, Attempt: e.Attempt, Grace: r.grace(), Ends: [][]Ending{{e}}})
	return true
}

// killCondemned ends a container whose liveness or startup probe has failed, or the hook
// after its start, and reports whether there was one.
func (so *stopper) killCondemned(r *record) bool {
	p := so.table.pod(r)
	bad := p.Condemned()
	if bad == nil {
		return false
	}
	name, then := p.Containers()[bad.At].Name, ", will be restarted"
	if p.PolicyOf(name) == corev1.RestartPolicyNever {
		then = ""
	}
	so.env.Info(r.about(), "Killing", "Container %s %s%s", name, bad.Why, then)
	end := workload.Grace(r.template)
	if bad.Grace != nil {
		end = time.Duration(*bad.Grace) * time.Second
	}
	so.outbox.give(r, Order{Kind: Kill, Container: name, Attempt: bad.Attempt, Grace: end, Ends: [][]Ending{{so.ending(r, bad.At)}}})
	return true
}

// shelves reports whether the pod of a run that is no longer wanted is only halted, and removed after the boot. During a shutdown a
// removal can hang: Podman waits for systemd to stop the pod's slice, which waits for holon if an exec has left a monitor in it.
func (so *stopper) shelves(r *record) bool { return so.halting() && !r.wanted && !r.stopped }

// halt ends the containers of a pod, with their hooks and its grace period, and keeps the pod. A Job's pod is
// removed instead: it would count as failed, or as done if its program answers SIGTERM with code 0. So is a pod
// with a lease, which is then given back.
func (so *stopper) halt(r *record) {
	at := so.table.pod(r).LastRunning()
	if at < 0 {
		return
	}
	o := so.stopOf(r)
	if workload.TraitsOf(r.workload).Finite || r.workload.Term > 0 {
		r.stopped = true
	} else {
		last := so.ending(r, at)
		o.Kind, o.Container, o.Attempt = Kill, last.Container, last.Attempt
	}
	so.env.Info(r.about(), "Killing", "stopping the pod, because %s is shutting down", so.env.Node)
	so.outbox.give(r, o)
}
