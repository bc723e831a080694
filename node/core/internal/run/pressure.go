package run

import (
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/node/core/pressure"
	"holon/runtime"
)

// evictedGrace is how long an evicted run may take to end: what it has is needed.
const evictedGrace = time.Second

// Measure asks what pods of this node use. The shell answers with Measured.
type Measure struct {
	Memory bool // of all of them
	Dirs   []Dirs
}

// Dirs are empty directories on disk of one run.
type Dirs struct {
	Run     runtime.RunID
	Volumes []string
}

// checkPressure takes what is left of the host, reports a pressure that begins or ends, and asks what
// pods use if that matters now.
func (rn *Runner) checkPressure(left pressure.Spare) {
	p := &rn.pressure
	for _, t := range p.Feel(left, rn.env.Now) {
		rn.env.Journal.Note(step.ReportChanged)
		if t.Reason != "" {
			rn.env.Tell(t.Begins, state.MakeKey(state.Nodes, "", rn.env.Node), t.Reason, "%s", t.Text)
		}
	}
	if p.Readmit(rn.env.Now) {
		rn.pending = true
	}
	if !p.MayLook(rn.env.Now) {
		return
	}
	if m := (Measure{Memory: rn.short(), Dirs: rn.boundedDirs()}); m.Memory || len(m.Dirs) > 0 {
		p.Looked(rn.env.Now)
		rn.out.Measure = &m
	}
}

// short reports whether memory has to be had from pods now.
func (rn *Runner) short() bool { return rn.pressure.Short() || rn.env.Ablate == step.ShortRule }

// boundedDirs are those of the runs here that have to be measured.
func (rn *Runner) boundedDirs() (dirs []Dirs) {
	for _, id := range step.SortedKeys(rn.runs) {
		r := rn.runs[id]
		if _, here := rn.seen[id]; !here || !r.goesOn() {
			continue
		}
		if b := pressure.BoundsOf(&r.template.Spec); len(b.Volumes) > 0 {
			dirs = append(dirs, Dirs{Run: runtime.RunID(id), Volumes: b.Volumes})
		}
	}
	return dirs
}

// Measured judges what pods use. It evicts each that has outgrown its directories (bytes, by volume), and
// one of all if memory is short.
func (rn *Runner) Measured(pods []runtime.PodUsage, dirs map[runtime.RunID]map[string]int64) {
	for _, id := range step.SortedKeys(dirs) {
		r := rn.runs[state.RunID(id)]
		if r == nil || !r.goesOn() {
			continue
		}
		b := pressure.BoundsOf(&r.template.Spec)
		if why := b.Exceeded(dirs[id]); why != "" {
			rn.evictRun(r, pressure.Eviction{Message: why, Until: rn.env.Now + pressure.BoundsShun})
		}
	}
	if rn.short() {
		rn.reclaim(pods)
	}
}

// reclaim ends one run.
func (rn *Runner) reclaim(pods []runtime.PodUsage) {
	victims := pressure.Victims(rn.burdens(pods))
	if rn.env.Ablate != step.PaceRule {
		victims = victims[:min(len(victims), 1)]
	}
	for _, b := range victims {
		rn.pressure.Answered(rn.env.Now)
		rn.evictRun(rn.runs[b.Run], pressure.Eviction{Message: b.Why(rn.env.Host.Spare.Memory.Free)})
	}
}

// burdens are those of the runs that go on here.
func (rn *Runner) burdens(pods []runtime.PodUsage) (all []*pressure.Burden) {
	for i := range pods {
		r := rn.runs[state.RunID(pods[i].ID)]
		if r == nil || !r.goesOn() {
			continue
		}
		b := &pressure.Burden{
			Run: r.id, Request: rn.needsOf(r).Requests.Memory, Priority: rn.catalog.Priority(&r.template.Spec),
			Daemon: workload.TraitsOf(r.workload).PerNode, Last: !rn.servedBeside(r),
		}
		b.Weigh(&pods[i])
		all = append(all, b)
	}
	return all
}

// servedBeside reports whether another run of a run's workload is ready in reach.
func (rn *Runner) servedBeside(r *record) bool {
	for node, runs := range rn.statuses.Runs(r.slot.ID.Workload) {
		for _, o := range runs {
			if o.Run != r.id && rn.statuses.Available(node, o.Run) {
				return true
			}
		}
	}
	return false
}

// evictRun ends a run before its time. Whether that is for good, or its slot is only refused here
// and runs elsewhere, depends on the kind.
// Unlike moving the home, a refusal needs no majority, and the node can withdraw it by itself.
func (rn *Runner) evictRun(r *record, e pressure.Eviction) {
	w := rn.catalog.Workload(r.slot.ID.Workload)
	if w == nil {
		return // deleted: it stops
	}
	if result := workload.Of(w).Evicted(rn.cluster, w, &r.slot, r.id, e.Message); result == nil {
		r.refused, r.message = state.Evicted, e.Message
	} else if err := rn.env.Set(w.Key, w.ObjectUID, result); err != nil {
		rn.env.Warn(w.Key, "ResultNotWritten", "%v", err)
		return
	}
	r.evicted, r.retryAt, rn.dirty[r.id] = true, 0, true
	rn.podsChanged()
	if rn.env.Ablate != step.ShunRule {
		rn.pressure.Shun(r.slot.ID, e)
	}
	rn.env.Warn(r.about(), state.EndReason(e.Message), "%s", e.Message)
}
