package run

import (
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/roster"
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

// evictor ends runs before their time: when the host is short of memory, or they outgrow their directories or their deadline.
type evictor struct {
	env      *step.Env
	statuses *roster.Statuses
	catalog  *catalog.Catalog
	cluster  *workload.Cluster
	agenda   *agenda
	table    *table

	pressure pressure.Pressure
	measure  *Measure // for the next Ready
}

// checkPressure takes what is left of the host, reports a pressure that begins or ends, and asks what
// pods use if that matters now.
func (ev *evictor) checkPressure(left pressure.Spare) {
	p := &ev.pressure
	for _, t := range p.Feel(left, ev.env.Now) {
		ev.env.Journal.Note(step.ReportChanged)
		if t.Reason != "" {
			ev.env.Tell(t.Begins, state.MakeKey(state.Nodes, "", ev.env.Node), t.Reason, "%s", t.Text)
		}
	}
	if p.Readmit(ev.env.Now) {
		ev.agenda.pending = true
	}
	if !p.MayLook(ev.env.Now) {
		return
	}
	if m := (Measure{Memory: ev.short(), Dirs: ev.boundedDirs()}); m.Memory || len(m.Dirs) > 0 {
		p.Looked(ev.env.Now)
		ev.measure = &m
	}
}

// short reports whether memory has to be had from pods now.
func (ev *evictor) short() bool { return ev.pressure.Short() || ev.env.Ablate == step.ShortRule }

// boundedDirs are those of the runs here that have to be measured.
func (ev *evictor) boundedDirs() (dirs []Dirs) {
	for _, id := range step.SortedKeys(ev.table.runs) {
		r := ev.table.runs[id]
		if _, here := ev.table.seen[id]; !here || !r.goesOn() {
			continue
		}
		if b := pressure.BoundsOf(&r.template.Spec); len(b.Volumes) > 0 {
			dirs = append(dirs, Dirs{Run: runtime.RunID(id), Volumes: b.Volumes})
		}
	}
	return dirs
}

// measured judges what pods use. It evicts each that has outgrown its directories (bytes, by volume), and
// one of all if memory is short.
func (ev *evictor) measured(pods []runtime.PodUsage, dirs map[runtime.RunID]map[string]int64) {
	for _, id := range step.SortedKeys(dirs) {
		r := ev.table.runs[state.RunID(id)]
		if r == nil || !r.goesOn() {
			continue
		}
		b := pressure.BoundsOf(&r.template.Spec)
		if why := b.Exceeded(dirs[id]); why != "" {
			ev.evict(r, pressure.Eviction{Message: why, Until: ev.env.Now + pressure.BoundsShun})
		}
	}
	if ev.short() {
		ev.reclaim(pods)
	}
}

// reclaim ends one run.
func (ev *evictor) reclaim(pods []runtime.PodUsage) {
	victims := pressure.Victims(ev.burdens(pods))
	if ev.env.Ablate != step.PaceRule {
		victims = victims[:min(len(victims), 1)]
	}
	for _, b := range victims {
		ev.pressure.Answered(ev.env.Now)
		ev.evict(ev.table.runs[b.Run], pressure.Eviction{Message: b.Why(ev.env.Host.Spare.Memory.Free)})
	}
}

// burdens are those of the runs that go on here.
func (ev *evictor) burdens(pods []runtime.PodUsage) (all []*pressure.Burden) {
	for i := range pods {
		r := ev.table.runs[state.RunID(pods[i].ID)]
		if r == nil || !r.goesOn() {
			continue
		}
		b := &pressure.Burden{
			Run: r.id, Request: r.needsOn(&ev.env.Host).Requests.Memory, Priority: ev.catalog.Priority(&r.template.Spec),
			Daemon: workload.TraitsOf(r.workload).PerNode, Last: !ev.servedBeside(r),
		}
		b.Weigh(&pods[i])
		all = append(all, b)
	}
	return all
}

// servedBeside reports whether another run of a run's workload is ready in reach.
func (ev *evictor) servedBeside(r *record) bool {
	for node, runs := range ev.statuses.Runs(r.slot.ID.Workload) {
		for _, o := range runs {
			if o.Run != r.id && ev.statuses.Available(node, o.Run) {
				return true
			}
		}
	}
	return false
}

// evict ends a run before its time. Whether that is for good, or its slot is only refused here
// and runs elsewhere, depends on the kind.
// Unlike moving the home, a refusal needs no majority, and the node can withdraw it by itself.
func (ev *evictor) evict(r *record, e pressure.Eviction) {
	w := ev.catalog.Workload(r.slot.ID.Workload)
	if w == nil {
		return // deleted: it stops
	}
	if result := workload.Of(w).Evicted(ev.cluster, w, &r.slot, r.id, e.Message); result == nil {
		r.refused, r.message = state.Evicted, e.Message
	} else if err := ev.env.Set(w.Key, w.ObjectUID, result); err != nil {
		ev.env.Warn(w.Key, "ResultNotWritten", "%v", err)
		return
	}
	r.evicted, r.retryAt, ev.agenda.dirty[r.id] = true, 0, true
	ev.agenda.podsChanged()
	if ev.env.Ablate != step.ShunRule {
		ev.pressure.Shun(r.slot.ID, e)
	}
	ev.env.Warn(r.about(), state.EndReason(e.Message), "%s", e.Message)
}

// expire ends a run whose activeDeadlineSeconds are over. They count on this node's own clock from when this daemon first had
// the run, so a wrong date never ends a pod early.
func (ev *evictor) expire(r *record) {
	if r.endsAt = 0; !r.goesOn() || r.template.Spec.ActiveDeadlineSeconds == nil || ev.table.pod(r).Over() {
		return
	}
	const century = 100 * 365 * 24 * 3600
	if at := r.began + time.Duration(min(*r.template.Spec.ActiveDeadlineSeconds, century))*time.Second; at > ev.env.Now {
		r.endsAt = at
	} else {
		ev.evict(r, pressure.Eviction{Message: state.PastDeadline, Until: ev.env.Now})
	}
}
