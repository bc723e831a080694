package run

import (
	"reflect"
	"slices"

	"holon/node/core/internal/step"
	"holon/runtime"
)

// Observe takes what the runtime sees. It is the whole truth about containers:
// what is not in it does not run.
func (rn *Runner) Observe(pods []runtime.Status) {
	rn.table.observe(rn.standbys.sift(pods))
	rn.wants.releaseHeld() // one of theirs may have begun here in a former life
	rn.env.Journal.Note(step.PodsListed)
	rn.agenda.podsChanged()
	if rn.gate.draining {
		rn.agenda.rejudgeAll = true // nothing new starts, so only what is there is wanted
	}
}

// Observed reports whether the runtime has listed this node's pods since boot.
func (rn *Runner) Observed() bool { return rn.table.lastSeen != 0 }

// HostChanged takes what the shell said of the host before Env.Host.
func (rn *Runner) HostChanged(before *step.Host) {
	h := &rn.env.Host
	rn.evictor.checkPressure(h.Spare)
	if before.Runtime.OwnFiles != h.Runtime.OwnFiles { // known only now: what pods are given follows from it
		rn.files.allChanged()
	}
	if before.Runtime.Name != h.Runtime.Name || !reflect.DeepEqual(before.Devices, h.Devices) {
		rn.DevicesChanged()
	}
	if before.HostIP != h.HostIP || !slices.Equal(before.Addresses, h.Addresses) {
		rn.moves.readdressed()
	}
}

// DevicesChanged has the runs looked at that need devices.
func (rn *Runner) DevicesChanged() {
	for id, r := range rn.table.runs {
		if r.template != nil && len(r.needsOn(&rn.env.Host).Devices) > 0 {
			rn.agenda.dirty[id], r.retryAt = true, 0
			rn.agenda.pending = true
		}
	}
}

// Probed takes the result of an attempt. void: it could not be made.
func (rn *Runner) Probed(p *Probe, ok, void bool, output string) {
	rn.prober.answered(p, ok, void, output)
}

// Hooked takes the outcome of a hook.
func (rn *Runner) Hooked(h *Hook, ok bool, output string) { rn.prober.told(h, ok, output) }

// Measured takes the answer to a Measure.
func (rn *Runner) Measured(pods []runtime.PodUsage, dirs map[runtime.RunID]map[string]int64) {
	rn.evictor.measured(pods, dirs)
}
