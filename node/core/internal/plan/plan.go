// Package plan decides where slots go and what else has to be written for workloads.
//
// Every node computes the same plan. The first in the workload's rendezvous order writes it at
// once, and the one of rank k only if it is still unwritten after k rank delays. That covers
// dead, slow and half-broken schedulers alike.
package plan

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/workload"
	"holon/scheduler"
)

// Config is what the planner needs of core.Config, which explains the fields.
type Config struct{ RankDelay, LostAfter time.Duration }

// Planner plans the workloads that are due. A workload's plan depends on its own records, on
// the statuses of its runs (unless it is stable), on the nodes, on refusals, on free room, and,
// if it has pod affinity, on the pods of others. While none of these changes, it is left alone.
type Planner struct {
	env      *step.Env
	roster   *roster.Roster
	statuses *roster.Statuses
	catalog  *catalog.Catalog
	gc       *gc.Collector
	storage  *storage.Storage
	cluster  *workload.Cluster
	cfg      Config
	changes  step.Cursor

	// What is to be planned.
	allDue   bool                      // every workload
	rebuild  bool                      // the booking has to be made again, even if every node is as healthy as it was
	due      map[crdt.UID]bool         // these, unless they are stable
	strays   map[crdt.UID]bool         // see catalog.Stray; they are due in every plan
	batches  map[crdt.UID]step.Instant // until when large workloads collect changes of their runs
	alarms   step.Alarms
	nextTurn step.Instant // no turn of an unwritten plan comes before it
	next     step.Instant // when to plan although nothing has changed

	// What the last plans have come to.
	settled    bool // whether the roster had settled when plans were last made
	booking    booking
	troubles   troubles
	refusals   *refusals
	reasons    map[crdt.UID][]scheduler.Reason // one for each wanted slot
	unwritten  map[crdt.UID]unwritten
	overQuota  map[crdt.UID]string
	unadmitted unadmitted
	stable     map[crdt.UID]bool // their plans hold whatever their runs report, short of a refusal
	waiting    map[crdt.UID]bool // a slot of theirs found no node
	affine     map[crdt.UID]bool // those of them that another workload's pod may let in
}

// New makes a planner to which everything is due.
func New(c *workload.Cluster, collector *gc.Collector, st *storage.Storage, cfg Config) *Planner {
	return &Planner{
		env: c.Env, roster: c.Roster, statuses: c.Statuses, catalog: c.Catalog, gc: collector, storage: st, cluster: c, cfg: cfg,
		allDue: true, due: map[crdt.UID]bool{}, strays: map[crdt.UID]bool{}, batches: map[crdt.UID]step.Instant{},
		refusals: newRefusals(c), reasons: map[crdt.UID][]scheduler.Reason{}, unwritten: map[crdt.UID]unwritten{},
		stable: map[crdt.UID]bool{}, waiting: map[crdt.UID]bool{}, affine: map[crdt.UID]bool{}, overQuota: map[crdt.UID]string{},
		unadmitted: unadmitted{all: map[crdt.UID]Unadmitted{}},
	}
}

// nodeChanges are the changes after which the scheduler's view of the nodes is made again.
const nodeChanges = step.HostChanged | step.DrainAsked | step.MemberChanged | step.NameReassigned | step.NodeChanged |
	step.PriorityChanged | step.PolicyChanged | step.PodMetaChanged | step.QuotaChanged

// Follow reads the journal.
func (pl *Planner) Follow() {
	for ch := range pl.env.Journal.Read(&pl.changes) {
		if ch.Is(step.WorkloadChanged|step.SlotChanged) || ch.Is(step.ObjectChanged) && ch.Key.Resource() == state.Claims {
			for uid := range pl.overQuota { // it may have given some back
				pl.replan(uid)
			}
		}
		switch uid := ch.Slot.Workload; {
		case ch.Is(nodeChanges):
			pl.allDue, pl.rebuild = true, true
		case ch.Is(step.ReachChanged):
			pl.allDue = true
		case ch.Is(step.RunTaken): // which slots still claim the run is not indexed, and they may be stable
			pl.replan(uid)
			pl.allDue = true
			clear(pl.stable)
		case ch.Is(step.WorkloadChanged | step.SlotChanged | step.ClaimChanged):
			pl.replan(uid)
		case ch.Is(step.RunChanged) && pl.stable[uid]:
			pl.due[uid] = true
		case ch.Is(step.RunChanged | step.RunRefused):
			pl.replanSoon(uid)
		case ch.Is(step.StatusHeard):
			pl.refusals.unread[ch.Node] = true
		case ch.Is(step.ContextGrew):
			maps.Copy(pl.due, pl.strays)
		case ch.Is(step.ClockChanged | step.VotersChanged):
			for uid := range pl.catalog.CronJobs() {
				pl.replan(uid)
			}
		}
	}
}

// replan makes a workload due, even a stable one.
func (pl *Planner) replan(uid crdt.UID) {
	pl.due[uid] = true
	delete(pl.stable, uid)
}

// Pending reports whether something has changed since the last plan.
func (pl *Planner) Pending() bool { return pl.allDue || len(pl.due) > 0 }

// Step plans the workloads that are due, and writes the plans whose turn it is.
func (pl *Planner) Step() {
	pl.Follow()
	pl.endBatches()
	switch {
	case pl.env.Passive:
		return
	case pl.roster.Evicted():
		pl.takeDue() // the later parts still have to learn what there is to stop
		return
	case pl.Pending() || pl.next != 0 && pl.env.Now >= pl.next || pl.majorityMoved():
		pl.planDue()
	}
	if pl.next != 0 {
		pl.env.Wake(pl.next)
	}
}

// affinityRounds bounds how often one plan goes through the workloads that what it has just
// placed may let in. More come to light with the next change.
const affinityRounds = 8

func (pl *Planner) planDue() {
	for _, uid := range pl.alarms.Ring(pl.env.Now) {
		pl.env.Journal.NoteWorkload(step.WorkloadChanged, uid)
	}
	nextLift := pl.refusals.update(pl.allDue)
	pl.Follow()
	all, rebuilt := pl.renewView()
	if settled := pl.roster.Settled(); rebuilt || settled != pl.settled {
		pl.settled, all = settled, true
		clear(pl.stable)
	}
	due := pl.takeDue()
	pl.addDue(due, all)
	maps.DeleteFunc(due, func(uid crdt.UID, _ bool) bool { return pl.stable[uid] })
	before := map[crdt.UID]booked{}
	if !rebuilt {
		before = pl.rebook(due)
	}
	for range affinityRounds {
		for _, uid := range byUrgency(pl.catalog, due) {
			pl.planOne(uid)
		}
		if len(pl.affine) == 0 || !pl.grown(due, before) {
			break
		}
		due = maps.Clone(pl.affine)
		before = pl.rebook(due)
	}
	pl.next = step.Sooner(step.Sooner(nextLift, pl.nextTurn), pl.alarms.Next())
	if grace := pl.env.Booted + pl.roster.BootGrace(); !pl.settled && pl.env.Now < grace {
		pl.next = step.Sooner(pl.next, grace)
	}
}

// takeDue empties the set of due workloads and notes them in the journal. The set is replaced
// instead of cleared, because a map that was large once stays slow to range over.
func (pl *Planner) takeDue() (due map[crdt.UID]bool) {
	j := &pl.env.Journal
	if j.Note(step.PlanMade); pl.allDue {
		j.Note(step.AllPlanned)
	}
	for uid := range pl.due {
		if pl.stable[uid] {
			j.NoteWorkload(step.PlanKept, uid)
		} else {
			j.NoteWorkload(step.WorkloadPlanned, uid)
		}
	}
	due, pl.due, pl.allDue = pl.due, map[crdt.UID]bool{}, false
	return due
}

// addDue adds the workloads that are due without a change of their own: strays, which the context
// alone may prove to be gone, and those whose turn has come; or all.
func (pl *Planner) addDue(due map[crdt.UID]bool, all bool) {
	maps.Copy(due, pl.strays)
	switch {
	case all:
		pl.nextTurn = 0
		maps.Copy(due, pl.everything())
	case pl.nextTurn != 0 && pl.env.Now >= pl.nextTurn:
		pl.nextTurn = 0
		for uid, u := range pl.unwritten {
			if u.turn <= pl.env.Now {
				due[uid] = true
			} else {
				pl.nextTurn = step.Sooner(pl.nextTurn, u.turn)
			}
		}
	}
}

// everything lists all that a plan can be about.
func (pl *Planner) everything() map[crdt.UID]bool {
	all := map[crdt.UID]bool{}
	pl.catalog.AddUIDs(all)
	pl.gc.AddUIDs(all)
	for uid := range pl.unwritten {
		all[uid] = true
	}
	return all
}

// planOne plans one workload, keeps the result, and writes it if it is this node's turn.
func (pl *Planner) planOne(uid crdt.UID) {
	r := pl.compute(pl.booking.view, uid)
	if w := pl.catalog.Workload(uid); w != nil {
		pl.booking.choose(w, r.placed.Booked)
		pl.keepReasons(w, r.placed.Reasons)
	} else {
		delete(pl.reasons, uid)
	}
	if r.fullQuota != "" {
		pl.sayHeld(pl.catalog.CronJob(uid), &r)
	}
	if r.overQuota != pl.overQuota[uid] {
		pl.env.Journal.NoteWorkload(step.SlotsReplaced, uid)
	}
	if delete(pl.overQuota, uid); r.overQuota != "" {
		pl.overQuota[uid] = r.overQuota
	}
	pl.noteAdmission(uid)
	pl.alarms.Set(uid, r.placed.Again)
	setOrDelete(pl.waiting, uid, r.placed.Waits)
	setOrDelete(pl.affine, uid, r.placed.Heeds)
	setOrDelete(pl.strays, uid, pl.catalog.Stray(uid))
	setOrDelete(pl.stable, uid, r.stable && pl.settled)
	if pl.settled {
		pl.perform(uid, r.actions)
	}
}

func setOrDelete(set map[crdt.UID]bool, uid crdt.UID, in bool) {
	if delete(set, uid); in {
		set[uid] = true
	}
}

// byUrgency orders workloads by priority, the greatest first: who comes first is placed
// first.
func byUrgency[V any](cat *catalog.Catalog, set map[crdt.UID]V) []crdt.UID {
	uids := step.SortedUIDs(set)
	priority := make(map[crdt.UID]int32, len(uids))
	for _, uid := range uids {
		if w := cat.Workload(uid); w != nil {
			priority[uid] = cat.Priority(&w.Template.Spec)
		}
	}
	slices.SortStableFunc(uids, func(a, b crdt.UID) int { return cmp.Compare(priority[b], priority[a]) })
	return uids
}
