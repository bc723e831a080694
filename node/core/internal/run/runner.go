// Package run makes the containers of this node follow the slots. It admits runs by priority and
// age against the node's own room, orders what is missing, restarts what died and stops what has no
// slot any more.
//
//	wanted -> admitted -> ensure ordered -> running -> (exited -> restart)* -> stopping -> gone
//	       -> refused (typed reason; the workload's scheduler looks elsewhere)
package run

import (
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/agreement/fences"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/workload"
	"holon/node/network"
	"holon/runtime"
)

// Config is what the runner needs of core.Config, which explains the fields.
type Config struct {
	RootCA      string
	OrphanGrace time.Duration
}

// Services answers the runner's questions about Services. They are the one thing that it needs of a
// later part, since endpoints follow from pods, and pods are told of Services.
type Services interface {
	// InNamespace lists the Services that have addresses, as pods of this node reach them.
	InNamespace(namespace string) []network.Service
	// Lasting does the same for those with lasting addresses.
	Lasting(namespace string) []network.Service
	// API is the Service of the API, as pods of this node reach it.
	API() network.Service
	// LeadTo reports whether a pod is behind some Service.
	LeadTo(w *state.Workload, pod string) bool
}

// Output is what the runner adds to a Ready.
type Output struct {
	Orders  []Order
	Probes  []Probe
	Hooks   []Hook
	Measure *Measure
	Suspend *runtime.Suspension
}

// Runner holds the runs of this node. It hands each event to the part that it concerns, and drive decides which part has its
// turn with a run. A part knows only parts that are listed above it, and never the Runner.
type Runner struct {
	env     *step.Env
	catalog *catalog.Catalog
	storage *storage.Storage
	plan    *plan.Planner
	fences  *fences.Fences
	changes step.Cursor

	agenda    *agenda    // what the next Step looks at
	table     *table     // the runs, and the pods that the runtime has listed
	outbox    *outbox    // the orders
	gate      *gate      // whether a run may be here
	freeze    *freeze    // the runs that are frozen
	specs     *specs     // what a pod is made from
	reporter  *reporter  // how a run stands, and how it ended
	prober    *prober    // probes, and hooks after a start
	evictor   *evictor   // pressure and deadlines
	admission *admission // room, ports and devices
	files     *files     // ConfigMaps, Secrets and tokens in running pods
	starter   *starter   // makes pods, restarts containers
	stopper   *stopper   // ends them
	leases    *leases    // runs that must not run twice
	moves     *moves     // pods whose address is gone
	orphans   *orphans   // pods without a run
	standbys  *standbys  // pods that are ready to start
	wants     *wants     // turns slots into runs
}

// New makes a runner without runs.
func New(c *workload.Cluster, st *storage.Storage, pl *plan.Planner, fs *fences.Fences, services Services, cfg Config) *Runner {
	env := c.Env
	ag := newAgenda(env)
	tb, ob := newTable(env, ag), &outbox{}
	rn := &Runner{env: env, catalog: c.Catalog, storage: st, plan: pl, fences: fs, agenda: ag, table: tb, outbox: ob}
	rn.gate = &gate{env: env, roster: c.Roster, statuses: c.Statuses, catalog: c.Catalog, storage: st, plan: pl}
	rn.freeze = &freeze{env: env, agenda: ag, table: tb, writes: rn.writes}
	rn.specs = &specs{env: env, roster: c.Roster, statuses: c.Statuses, cluster: c, storage: st, fences: fs, services: services, table: tb, rootCA: cfg.RootCA}
	rn.reporter = &reporter{env: env, catalog: c.Catalog, fences: fs, table: tb, freeze: rn.freeze}
	rn.prober = &prober{env: env, agenda: ag, table: tb, freeze: rn.freeze, watched: map[state.RunID]bool{}}
	rn.evictor = &evictor{env: env, statuses: c.Statuses, catalog: c.Catalog, cluster: c, agenda: ag, table: tb}
	rn.admission = &admission{
		env: env, statuses: c.Statuses, catalog: c.Catalog, cluster: c, plan: pl, agenda: ag, table: tb,
		shuns: rn.evictor.pressure.Shuns, outside: map[state.RunID]bool{},
	}
	rn.files = &files{env: env, agenda: ag, table: tb, outbox: ob, specs: rn.specs}
	rn.starter = &starter{env: env, roster: c.Roster, storage: st, agenda: ag, table: tb, outbox: ob, specs: rn.specs, admission: rn.admission, files: rn.files}
	rn.starter.passedOn = map[state.SlotID]string{}
	rn.starter.after = &dependencies{env: env, roster: c.Roster, statuses: c.Statuses, catalog: c.Catalog, plan: pl, table: tb}
	rn.stopper = &stopper{env: env, storage: st, services: services, table: tb, outbox: ob}
	rn.leases = &leases{env: env, fences: fs, agenda: ag, table: tb, stopper: rn.stopper}
	rn.moves = &moves{env: env, roster: c.Roster, agenda: ag, table: tb, stopper: rn.stopper, current: map[crdt.UID]move{}}
	rn.orphans = &orphans{env: env, roster: c.Roster, catalog: c.Catalog, plan: pl, agenda: ag, table: tb, outbox: ob, admission: rn.admission, grace: cfg.OrphanGrace}
	rn.standbys = &standbys{
		env: env, roster: c.Roster, catalog: c.Catalog, table: tb, outbox: ob, specs: rn.specs,
		wanted: map[crdt.UID]map[state.RunID]*record{}, seen: map[state.RunID]bool{}, made: map[state.RunID]bool{}, later: map[state.RunID]putOff{},
	}
	rn.wants = &wants{
		env: env, catalog: c.Catalog, cluster: c, storage: st, plan: pl, agenda: ag, table: tb,
		gate: rn.gate, specs: rn.specs, admission: rn.admission, standbys: rn.standbys, held: map[crdt.UID]bool{},
	}
	return rn
}

// Take returns the output since the last call.
func (rn *Runner) Take() Output {
	out := Output{Orders: rn.outbox.orders, Probes: rn.prober.probes, Hooks: rn.prober.hooks, Measure: rn.evictor.measure}
	rn.outbox.orders, rn.prober.probes, rn.prober.hooks, rn.evictor.measure = nil, nil, nil, nil
	out.Suspend, rn.freeze.untold = rn.freeze.untold, nil
	return out
}

// Follow reads the journal.
func (rn *Runner) Follow() {
	for ch := range rn.env.Journal.Read(&rn.changes) {
		switch uid := ch.Slot.Workload; ch.Kind {
		case step.HostChanged, step.MemberChanged, step.PolicyChanged, step.StorageChanged:
			rn.agenda.pending = true
		case step.AllPlanned, step.NameContested:
			rn.agenda.pending, rn.agenda.rejudgeAll = true, true
		case step.WorkloadChanged, step.SlotChanged, step.WorkloadPlanned, step.RunTaken:
			rn.wants.workloadChanged(uid, true)
		case step.PlanKept:
			rn.wants.workloadChanged(uid, false)
		case step.RunChanged:
			if !rn.plan.Batching(uid) && (rn.catalog.Here(uid)[ch.Slot.Index] || rn.table.has(ch.Slot)) {
				rn.agenda.rejudge[uid] = true
			}
		case step.StatusHeard:
			if ch.Node != rn.env.Node {
				rn.wants.releaseHeld()
			}
		case step.PlainRecordChanged:
			rn.agenda.pending = true
			rn.files.changed(ch.Key)
		case step.PodMetaChanged:
			rn.files.marksChanged()
			rn.env.Journal.Note(step.ReportChanged) // for readiness gates
		case step.ClaimChanged:
			rn.wants.workloadChanged(uid, true)
			rn.agenda.retryUnconfigured(rn.table.of[uid])
		case step.VolumesListed:
			rn.agenda.retryUnconfigured(rn.table.runs)
		case step.VolumeChanged:
			rn.wants.volumeChanged(ch.Key)
		case step.MountsChanged:
			rn.wants.mountsChanged()
		case step.OwnSubnetChanged:
			rn.moves.readdressed()
		case step.Evicted:
			rn.StopAll()
		}
	}
}

// Step compares what shall run here with what does, and orders the difference.
func (rn *Runner) Step() {
	if rn.Follow(); rn.env.Passive {
		return
	}
	rn.leases.follow()
	now := rn.env.Now
	for _, uid := range rn.wants.permits.Ring(now) {
		rn.wants.workloadChanged(uid, true)
	}
	if rn.agenda.next != 0 && now >= rn.agenda.next {
		rn.agenda.endPauses(rn.table.runs)
	}
	if rn.agenda.pending {
		rn.storage.BringBack() // first, or a pod would be made with the volume that it replaces
		rn.Follow()
		rn.agenda.pending = false
		rn.reconcile()
	}
	rn.standbys.tend()
	if rn.prober.dueAt != 0 && now >= rn.prober.dueAt {
		rn.prober.probe()
	}
	if rn.reporter.warmAt != 0 && now >= rn.reporter.warmAt {
		rn.reporter.warmAt = 0
		rn.env.Journal.Note(step.ReportChanged)
	}
	for _, at := range [...]step.Instant{rn.agenda.next, rn.prober.dueAt, rn.reporter.warmAt, rn.wants.permits.Next()} {
		if at != 0 {
			rn.env.Wake(at)
		}
	}
}

func (rn *Runner) reconcile() {
	rn.wants.judge()
	rn.admission.admit()
	dirty := rn.agenda.dirty
	rn.agenda.dirty = map[state.RunID]bool{}
	for _, id := range step.SortedKeys(dirty) {
		rn.drive(rn.table.runs[id])
	}
	rn.orphans.sweep(rn.gate.stopping)
	rn.leases.dropUnused()
	rn.agenda.endPauses(rn.table.runs)
}
