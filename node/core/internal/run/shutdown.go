package run

import (
	"time"

	"holon/node/core/internal/workload"
	"holon/scheduler"
)

// A machine that shuts down is expected back, so its pods are treated as for a power cut that was announced:
//
//	up -> announced (not Ready, so others start stand-ins; its pods still serve) -> halting (containers end)
//
// Unlike a drain, this moves no home and removes no pod. After the boot each pod starts again with its volumes and its log.
type shutdownPhase uint8

const (
	staysUp shutdownPhase = iota
	announced
	halting
)

// Remaining is what a node that shuts down still has to wait for.
type Remaining struct {
	Running int           // pods with a container that runs, or that the runtime is working on
	Awaited int           // those of them whose stand-in is named but does not serve yet
	Grace   time.Duration // the longest grace period here
	Blind   bool          // the runtime has not told yet what runs here
}

// Drain asks that the slots of this node move away, or stay after all.
func (rn *Runner) Drain(on bool) {
	rn.gate.draining = on
	rn.drainChanged()
}

// StopAll stops every pod of this node, whatever becomes of its slots.
func (rn *Runner) StopAll() {
	rn.gate.stopping, rn.gate.draining = true, true
	rn.drainChanged()
}

func (rn *Runner) drainChanged() {
	rn.rejudgeAll = true
	rn.podsChanged()
}

// ShutDown says that the machine shuts down; with halt, its containers end now.
func (rn *Runner) ShutDown(halt bool) Remaining {
	next := announced
	if halt {
		next = halting
	}
	if next > rn.shutdown {
		rn.shutdown = next
		rn.drainChanged()
	}
	left := Remaining{Grace: rn.longestGrace(), Blind: rn.lastSeen == 0}
	for _, r := range rn.runs {
		if r.busy || rn.pod(r).LastRunning() >= 0 {
			left.Running++
		}
		if rn.awaitsStandIn(r) {
			left.Awaited++
		}
	}
	return left
}

// awaitsStandIn reports whether it is worth keeping a run until another node has taken over. It is not for a
// StatefulSet, whose stand-in waits for this run to end, or for a Job, which serves nobody.
func (rn *Runner) awaitsStandIn(r *record) bool {
	w := rn.catalog.Workload(r.slot.ID.Workload)
	if w == nil || workload.TraitsOf(w).Exclusive || workload.TraitsOf(w).Finite || !rn.statuses.Ready(rn.env.Node, r.id) {
		return false
	}
	s, ok := rn.catalog.Slots(w.UID)[r.slot.ID.Index]
	return ok && s.HasStandIn() && rn.catalog.Health(s.StandIn.Node) == scheduler.Serving && !rn.statuses.EitherAvailableOn(&s, s.StandIn.Node)
}

// halt ends the containers of a pod, with their hooks and its grace period, and keeps the pod. A Job's pod is
// removed instead: it would count as failed, or as done if its program answers SIGTERM with code 0. So is a pod
// with a lease, which is then given back.
func (rn *Runner) halt(r *record) {
	at := rn.pod(r).LastRunning()
	if at < 0 {
		return
	}
	o := rn.stopOf(r)
	if workload.TraitsOf(r.workload).Finite || r.workload.Term > 0 {
		r.stopped = true
	} else {
		last := rn.ending(r, at)
		o.Kind, o.Container, o.Attempt = Kill, last.Container, last.Attempt
	}
	rn.env.Info(r.about(), "Killing", "stopping the pod, because %s is shutting down", rn.env.Node)
	rn.order(r, o)
}

func (rn *Runner) longestGrace() (longest time.Duration) {
	for _, r := range rn.runs {
		longest = max(longest, r.grace())
	}
	return longest
}
