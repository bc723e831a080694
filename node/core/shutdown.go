package core

import (
	"time"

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

// NodeShutdown is why a node is not Ready whose machine shuts down.
const NodeShutdown = "NodeShutdown"

// ShutDown says that this node's machine shuts down; with Halt, its containers end now. Repeat it to learn how far that is.
type ShutDown struct{ Halt bool }

func (ShutDown) op() {}

// Remaining is what a node that shuts down still has to wait for.
type Remaining struct {
	Running int           // pods with a container that runs, or that the runtime is working on
	Awaited int           // those of them whose stand-in is named but does not serve yet
	Grace   time.Duration // the longest grace period here
	Blind   bool          // the runtime has not told yet what runs here
}

func (c *Core) shutDown(op ShutDown) Remaining {
	n, next := &c.runner, announced
	if op.Halt {
		next = halting
	}
	if next > n.shutdown {
		n.shutdown = next
		c.changed(theDrain)
	}
	left := Remaining{Grace: n.longestGrace(), Blind: n.lastSeen == 0}
	for _, r := range n.runs {
		if r.busy || n.pod(r).LastRunning() >= 0 {
			left.Running++
		}
		if c.awaitsStandIn(r) {
			left.Awaited++
		}
	}
	return left
}

// awaitsStandIn reports whether it is worth keeping a run until another node has taken over. It is not for a
// StatefulSet, whose stand-in waits for this run to end, or for a Job, which serves nobody.
func (c *Core) awaitsStandIn(r *run) bool {
	w := c.index.workloads[r.slot.ID.Workload]
	if w == nil || w.Set() || w.Job != nil || !c.ready(c.cfg.Node, r.id) {
		return false
	}
	s, ok := c.index.slots[w.UID][r.slot.ID.Index]
	return ok && s.HasStandIn() && c.health(s.StandIn.Node) == scheduler.Serving && !c.availableOn(&s, s.StandIn.Node)
}

// halt ends the containers of a pod, with their hooks and its grace period, and keeps the pod. A Job's pod is
// removed instead: it would count as failed, or as done if its program answers SIGTERM with code 0.
func (c *Core) halt(r *run) {
	at := c.runner.pod(r).LastRunning()
	if at < 0 {
		return
	}
	o := c.stopOf(r)
	if r.workload.Job != nil {
		r.stopped = true
	} else {
		last := c.ending(r, at)
		o.Kind, o.Container, o.Attempt = Kill, last.Container, last.Attempt
	}
	c.fact(false, r.about(), "Killing", "stopping the pod, because %s is shutting down", c.cfg.Node)
	c.order(r, o)
}

func (n *runner) longestGrace() (longest time.Duration) {
	for _, r := range n.runs {
		longest = max(longest, r.grace())
	}
	return longest
}
