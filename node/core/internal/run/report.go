package run

import (
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/node/core/pod"
)

// Summary is the state of the runner in a few figures. core.View explains those that it shows.
type Summary struct {
	Draining     bool // because this node goes down
	Drained      bool // for that reason, or because its record says so
	ShuttingDown bool
	Runs         int
	Staying      int
	Grace        time.Duration
}

// Summary computes them.
func (rn *Runner) Summary() Summary {
	s := Summary{Draining: rn.gate.draining, Drained: rn.gate.drained(), ShuttingDown: rn.shutdown != staysUp, Runs: len(rn.runs) + len(rn.strangers) + len(rn.standbys.seen)}
	if !s.Draining {
		return s
	}
	s.Grace = rn.longestGrace()
	for _, r := range rn.runs {
		s.Staying += step.Count(rn.stays(r))
	}
	return s
}

// stays reports whether no other node takes over a run while this one is up: it is only kept for its log, or a DaemonSet's, or has its data here.
func (rn *Runner) stays(r *record) bool {
	if r.kept || r.workload == nil || r.template == nil {
		return r.kept
	}
	return workload.TraitsOf(r.workload).PerNode || slices.ContainsFunc(rn.mounts(r).Uses, func(use state.ClaimUse) bool {
		return rn.storage.Locate(use.Claim).Node == rn.env.Node
	})
}

// Conditions are the runner's share of the conditions in this node's status.
func (rn *Runner) Conditions() []state.Condition { return rn.pressure.Conditions() }

// Report is what this node says of its runs, sorted by run.
func (rn *Runner) Report() (runs []state.RunStatus) {
	for _, id := range step.SortedKeys(rn.runs) {
		if r := rn.runs[id]; r.workload != nil && r.slot.Namespace != "" { // or it is an orphan on its way out
			runs = append(runs, rn.reportRun(r))
		}
	}
	return runs
}

func (rn *Runner) reportRun(r *record) state.RunStatus {
	p := rn.pod(r)
	s, alive := p.Report(rn.env.Now, r.wanted && !r.evicted && rn.shutdown != halting, &pod.Trouble{Refused: r.refused, Reason: r.reason, Message: r.message, Failed: r.failed})
	s.Slot, s.Run, s.Revision, s.Refused, s.Message = r.slot.ID, r.id, r.revision, r.refused, r.message
	s.IP, s.Stopping, s.Fence = rn.addressOf(r), !r.wanted, rn.fences.Of(r.id).Fence
	if s.Ready != r.ready {
		r.ready, r.since = s.Ready, rn.env.Timestamp()
	}
	if s.Since, s.Resize = r.since, r.size.why; r.generation > 1 {
		s.Generation = r.generation
	}
	sizes := state.Sizes(&r.sized().Spec)
	for i := range min(len(sizes), len(s.Init)+len(s.Containers)) {
		if i < len(s.Init) {
			s.Init[i].Size = sizes[i]
		} else {
			s.Containers[i-len(s.Init)].Size = sizes[i]
		}
	}
	s.Namespace, s.Name = r.workload.Namespace, r.name()
	want := pod.Reliance{MinReady: r.workload.MinReady, Adopted: r.ensured == 0, Hasty: rn.env.Ablate == step.LastRule}
	if r.revision != r.workload.Revision && rn.catalog.Revisions(r.workload.UID)[r.revision].Adopted != "" {
		want.MinReady = 0 // it was serving for its ReplicaSet before the Deployment came
	}
	due := p.WarmUntil(rn.env.Now, s.Ready, alive, want)
	if s.Warming = rn.env.Now < due; s.Warming {
		rn.warmAt = step.Sooner(rn.warmAt, due)
		rn.env.Wake(due)
	}
	if rn.lastSeen != 0 { // before that, nobody knows what a former daemon has made
		s.Created = r.created
	}
	return s
}

// addressOf is where the pod of a run is reached; empty if nobody knows.
func (rn *Runner) addressOf(r *record) string {
	seen, here := rn.seen[r.id]
	if seen.IP == "" && here && rn.env.Host.Runtime.HostPortsOnly {
		return rn.env.Host.HostIP
	}
	return seen.IP
}
