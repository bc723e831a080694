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
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/workload"
	"holon/node/core/pressure"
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
	// API is the Service of the API, as pods of this node reach it.
	API() network.Service
	// LeadTo reports whether a pod is behind some Service.
	LeadTo(w *state.Workload, pod string) bool
}

// Runner holds the runs of this node.
//
// A node may have a thousand runs, and each of them changes a dozen times while it starts. So apart
// from the sums of admission, the cost of one change does not depend on how many there are: each set
// below names the runs that one stage has to look at, and Audit checks that none is missing.
type Runner struct {
	env      *step.Env
	roster   *roster.Roster
	statuses *roster.Statuses
	catalog  *catalog.Catalog
	storage  *storage.Storage
	cluster  *workload.Cluster
	plan     *plan.Planner
	fences   *fences.Fences
	services Services
	cfg      Config
	changes  step.Cursor
	out      Output

	runs     map[state.RunID]*record
	of       map[crdt.UID]map[state.RunID]*record // the same, by workload; orphans under none
	seen     map[state.RunID]runtime.Status       // the pods that the runtime has listed
	lastSeen step.Instant                         // when it did; 0: never since boot
	gate     gate
	shutdown shutdownPhase // of the machine
	pressure pressure.Pressure
	resumed  resumed
	moves    moves
	standbys standbys
	paused   *state.Claim // whose writers are left as they are; see Pause

	pending    bool                 // the next Step has something to look at
	rejudgeAll bool                 // the gate is to be asked about every workload
	rejudge    map[crdt.UID]bool    // or about these
	held       map[crdt.UID]bool    // and about these once another node has been heard
	permits    step.Alarms          // and about these when a permit ends
	strangers  map[state.RunID]bool // seen, without a run
	outside    map[state.RunID]bool // not admitted
	dirty      map[state.RunID]bool // there may be something to order
	blocked    map[state.RunID]bool // waiting until fewer starts are under way, or until Unpause
	pausing    map[state.RunID]bool // waiting for a time, or was
	probing    map[state.RunID]bool // with a container to be probed

	starting int // Ensure and Restart orders under way
	probes   int // probe attempts under way

	// When something is due; 0: it is not.
	next    step.Instant // the end of the next pause; up to date unless pending
	sweepAt step.Instant // another look at strangers
	probeAt step.Instant // the next probe attempt
	warmAt  step.Instant // a run has been ready for long enough to be available
}

// Output is what the runner adds to a Ready.
type Output struct {
	Orders  []Order
	Probes  []Probe
	Hooks   []Hook
	Measure *Measure
}

// New makes a runner without runs.
func New(c *workload.Cluster, st *storage.Storage, pl *plan.Planner, fs *fences.Fences, services Services, cfg Config) *Runner {
	return &Runner{
		env: c.Env, roster: c.Roster, statuses: c.Statuses, catalog: c.Catalog, storage: st, cluster: c, plan: pl, fences: fs, services: services, cfg: cfg,
		runs: map[state.RunID]*record{}, of: map[crdt.UID]map[state.RunID]*record{}, seen: map[state.RunID]runtime.Status{},
		gate: gate{env: c.Env, roster: c.Roster, statuses: c.Statuses, catalog: c.Catalog, storage: st, plan: pl}, moves: moves{}, standbys: newStandbys(c.Env),
		pending: true, rejudgeAll: true, rejudge: map[crdt.UID]bool{}, held: map[crdt.UID]bool{},
		strangers: map[state.RunID]bool{}, outside: map[state.RunID]bool{}, dirty: map[state.RunID]bool{},
		blocked: map[state.RunID]bool{}, pausing: map[state.RunID]bool{}, probing: map[state.RunID]bool{},
	}
}

// Take returns the output since the last call.
func (rn *Runner) Take() (out Output) {
	out, rn.out = rn.out, Output{}
	return out
}

// Follow reads the journal.
func (rn *Runner) Follow() {
	for ch := range rn.env.Journal.Read(&rn.changes) {
		switch uid := ch.Slot.Workload; ch.Kind {
		case step.HostChanged, step.MemberChanged, step.PolicyChanged, step.StorageChanged:
			rn.pending = true
		case step.AllPlanned, step.NameContested:
			rn.pending, rn.rejudgeAll = true, true
		case step.WorkloadChanged, step.SlotChanged, step.WorkloadPlanned, step.RunTaken:
			rn.workloadChanged(uid, true)
		case step.PlanKept:
			rn.workloadChanged(uid, false)
		case step.RunChanged:
			if !rn.plan.Batching(uid) && (rn.catalog.Here(uid)[ch.Slot.Index] || rn.has(ch.Slot)) {
				rn.rejudge[uid] = true
			}
		case step.StatusHeard:
			if ch.Node != rn.env.Node {
				rn.releaseHeld()
			}
		case step.PlainRecordChanged:
			rn.pending = true
			rn.filesChanged(ch.Key)
		case step.PodMetaChanged:
			rn.marksChanged()
		case step.ClaimChanged:
			rn.workloadChanged(uid, true)
			rn.retryUnconfigured(rn.of[uid])
		case step.VolumesListed:
			rn.retryUnconfigured(rn.runs)
		case step.VolumeChanged:
			rn.volumeChanged(ch.Key)
		case step.OwnSubnetChanged:
			rn.readdressed()
		case step.Evicted:
			rn.StopAll()
		}
	}
}

// workloadChanged has a workload looked at if it has something here, or a stranger may be its pod.
func (rn *Runner) workloadChanged(uid crdt.UID, rejudge bool) {
	here := len(rn.catalog.Here(uid))+len(rn.of[uid])+len(rn.standbys.wanted[uid]) > 0
	if rn.pending = rn.pending || here || len(rn.strangers) > 0; here && rejudge {
		rn.rejudge[uid] = true
	}
}

// podsChanged has the runs looked at, and reported again.
func (rn *Runner) podsChanged() {
	rn.pending = true
	rn.env.Journal.Note(step.ReportChanged)
}

// Step compares what shall run here with what does, and orders the difference.
func (rn *Runner) Step() {
	if rn.Follow(); rn.env.Passive {
		return
	}
	rn.followLeases()
	now := rn.env.Now
	for _, uid := range rn.permits.Ring(now) {
		rn.workloadChanged(uid, true)
	}
	if rn.next != 0 && now >= rn.next {
		rn.endPauses()
	}
	if rn.pending {
		rn.pending = false
		rn.reconcile()
	}
	rn.tendStandbys()
	if rn.probeAt != 0 && now >= rn.probeAt {
		rn.probe()
	}
	if rn.warmAt != 0 && now >= rn.warmAt {
		rn.warmAt = 0
		rn.env.Journal.Note(step.ReportChanged)
	}
	for _, at := range [...]step.Instant{rn.next, rn.probeAt, rn.warmAt, rn.permits.Next()} {
		if at != 0 {
			rn.env.Wake(at)
		}
	}
}

func (rn *Runner) reconcile() {
	rn.wantRuns()
	rn.admit()
	dirty := rn.dirty
	rn.dirty = map[state.RunID]bool{}
	for _, id := range step.SortedKeys(dirty) {
		rn.drive(rn.runs[id])
	}
	rn.sweepOrphans()
	rn.dropLeases()
	rn.storage.BringBack()
	rn.endPauses()
}

// endPauses ends the pauses that are over, and finds when the next one will be.
func (rn *Runner) endPauses() {
	rn.next = 0
	pause := func(until *step.Instant) (over bool) {
		next := *until
		if next != 0 && next <= rn.env.Now {
			*until, next, over = 0, rn.env.Now, true
		}
		if rn.next = step.Sooner(rn.next, next); over {
			rn.pending = true
		}
		return over
	}
	pause(&rn.sweepAt)
	for id := range rn.pausing {
		r := rn.runs[id]
		over := pause(&r.retryAt)
		for _, until := range []*step.Instant{&r.patient, &r.endsAt, &r.resizeAt} {
			over = pause(until) || over
		}
		if pause(&r.renewAt) {
			r.stale, over = true, true
		}
		for _, until := range r.memory.Pauses() {
			over = pause(until) || over
		}
		if over {
			rn.dirty[id] = true
		}
		if !r.pauses() {
			delete(rn.pausing, id)
		}
	}
}
