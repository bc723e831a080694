package run

import (
	"time"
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
	rn.agenda.rejudgeAll = true
	rn.agenda.podsChanged()
}

// ShutDown says that the machine shuts down; with halt, its containers end now.
func (rn *Runner) ShutDown(halt bool) Remaining {
	next := announced
	if halt {
		next = halting
	}
	if next > rn.stopper.shutdown {
		rn.stopper.shutdown = next
		rn.drainChanged()
	}
	left := Remaining{Grace: rn.table.longestGrace(), Blind: rn.table.lastSeen == 0}
	for _, r := range rn.table.runs {
		if r.busy || rn.table.pod(r).LastRunning() >= 0 {
			left.Running++
		}
		if rn.gate.awaitsStandIn(r) {
			left.Awaited++
		}
	}
	return left
}

// Ending reports whether all pods of this node are about to stop.
func (rn *Runner) Ending() bool { return rn.stopper.shutdown != staysUp || rn.gate.stopping }
