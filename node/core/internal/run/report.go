package run

import (
	"cmp"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/core/internal/agreement/fences"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/node/core/pod"
	"holon/runtime"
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
	s := Summary{Draining: rn.gate.draining, Drained: rn.gate.drained(), ShuttingDown: rn.stopper.shutdown != staysUp, Runs: len(rn.table.runs) + len(rn.table.strangers) + len(rn.standbys.seen)}
	if !s.Draining {
		return s
	}
	s.Grace = rn.table.longestGrace()
	for _, r := range rn.table.runs {
		s.Staying += step.Count(rn.stays(r))
	}
	return s
}

// stays reports whether no other node takes over a run while this one is up: it is only kept for its log, or a DaemonSet's, or has its data here.
func (rn *Runner) stays(r *record) bool {
	if r.kept || r.workload == nil || r.template == nil {
		return r.kept
	}
	return workload.TraitsOf(r.workload).PerNode || slices.ContainsFunc(rn.table.mounts(r).Uses, func(use state.ClaimUse) bool {
		return rn.storage.Locate(use.Claim).Node == rn.env.Node
	})
}

// Conditions are the runner's share of the conditions in this node's status.
func (rn *Runner) Conditions() []state.Condition { return rn.evictor.pressure.Conditions() }

// Report is what this node says of its runs, sorted by run.
func (rn *Runner) Report() (runs []state.RunStatus) {
	for _, id := range step.SortedKeys(rn.table.runs) {
		r := rn.table.runs[id]
		if rn.stopper.shelves(r) && !r.kept && !r.busy && rn.table.pod(r).LastRunning() < 0 { // its successor need not wait for it
			continue
		}
		if r.workload != nil && r.slot.Namespace != "" { // or it is an orphan on its way out
			runs = append(runs, rn.reporter.status(r, rn.stopper.halting()))
		}
	}
	return runs
}

// reporter says how a run stands, and writes down how it has ended.
type reporter struct {
	env     *step.Env
	catalog *catalog.Catalog
	fences  *fences.Fences
	table   *table
	freeze  *freeze

	warmAt step.Instant // when a run will have been ready for long enough to be available; 0: none waits for that
}

// gatesOpen reports whether clients have set the conditions of all readiness gates of a pod.
func (rp *reporter) gatesOpen(r *record) bool {
	if len(r.template.Spec.ReadinessGates) == 0 || !rp.catalog.Follows(defaults.ReadinessGates) {
		return true
	}
	status, _ := r.workload.Object["status"].(map[string]any)
	if !r.workload.Bare() {
		status = valid.Deref(rp.catalog.Amendment(r.workload.Namespace, workload.PodUID(r.workload, &r.slot, r.id))).Status
	}
	return len(state.ClosedGates(&r.template.Spec, status)) == 0
}

// endedUnseen reports whether containers of a run have ended, whatever the runtime's last list says.
func (rp *reporter) endedUnseen(run runtime.RunID) bool {
	return slices.Contains(rp.env.Health.Exited, run) || rp.freeze.suspension != nil && slices.Contains(rp.freeze.suspension.Killed, run)
}

func (rp *reporter) status(r *record, halting bool) state.RunStatus {
	p := rp.table.pod(r)
	s, alive := p.Report(rp.env.Now, r.wanted && !r.evicted && !halting, &pod.Trouble{Refused: r.refused, Reason: r.reason, Message: r.message, Failed: r.failed})
	s.Slot, s.Run, s.Revision, s.Refused, s.Message = r.slot.ID, r.id, r.revision, r.refused, r.message
	s.IP, s.Stopping, s.Fence = rp.table.addressOf(r), !r.wanted, rp.fences.Of(r.id).Fence
	s.Ready = s.Ready && rp.gatesOpen(r)
	if rp.endedUnseen(runtime.RunID(r.id)) { // without an address, not even a Service for pods that are not ready leads to it
		s.Ready, s.IP = false, ""
		for i := range s.Containers {
			s.Containers[i].Ready = false
		}
	}
	if r.failed > 0 && rp.env.Now < r.passesOn {
		s.Refused = cmp.Or(s.Refused, cannotStart)
	}
	if s.Ready != r.ready {
		r.ready, r.changed, r.since = s.Ready, rp.env.Now, rp.env.Timestamp()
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
	want := pod.Reliance{MinReady: r.workload.MinReady, Adopted: r.ensured == 0, Hasty: rp.env.Ablate == step.LastRule}
	if r.revision != r.workload.Revision && rp.catalog.Revisions(r.workload.UID)[r.revision].Adopted != "" {
		want.MinReady = 0 // it was serving for its ReplicaSet before the Deployment came
	}
	due := p.WarmUntil(rp.env.Now, s.Ready, alive, want)
	if s.Warming = rp.env.Now < due; s.Warming {
		rp.warmAt = step.Sooner(rp.warmAt, due)
		rp.env.Wake(due)
	}
	if rp.table.lastSeen != 0 { // before that, nobody knows what a former daemon has made
		s.Created = r.created
	}
	return s
}
