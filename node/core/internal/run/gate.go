package run

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/workload"
	"holon/runtime"
	"holon/scheduler"
)

// gate answers whether a run may be on this node, and until when. Every rule that starts or ends a run
// because of where it is belongs here; whether there is room for it is admission's question.
type gate struct {
	env      *step.Env
	roster   *roster.Roster
	statuses *roster.Statuses
	catalog  *catalog.Catalog
	storage  *storage.Storage
	plan     *plan.Planner

	draining bool // this node goes down: its slots shall move away, and nothing new starts
	stopping bool // everything here stops
}

// candidate is a run that the gate is asked about.
type candidate struct {
	workload *state.Workload
	slot     state.SlotID
	id       state.RunID
	revision string
	nonce    uint64
	template *corev1.PodTemplateSpec // nil: it is on its way
	record   *record                 // nil: the runner does not have it yet
	pod      runtime.Status          // zero: the runtime does not have it
	begun    bool                    // of an Exclusive slot: its present run is here, or has been ordered
}

// permit is the gate's answer. The zero value is no.
type permit struct {
	// assigned: the run belongs here. handover: it does not, and goes on until its successor has taken over.
	assigned, handover bool
	until              step.Instant // when its handover ends if nothing else changes; 0: it has no such time
	awaitsPeers        bool         // the answer may change when another node is heard
}

func (p permit) granted() bool { return p.assigned || p.handover }

// ask judges one run.
func (g *gate) ask(c *candidate) (p permit) {
	w := c.workload
	if !g.open(w) || g.catalog.Lost(c.slot, c.id) || c.template != nil && !g.mayMount(c) {
		return p
	}
	staying := c.record != nil && !c.record.stopped && c.record.refused == ""
	if !g.plan.Wants(w, c.slot.Index) {
		p.handover = staying && g.lingers(c)
		return p
	}
	s, ok := g.catalog.Slots(w.UID)[c.slot.Index]
	if !ok || s.Run.Nonce != c.nonce || c.revision != s.Run.Revision && (c.revision != s.Run.Prev || w.Term > 0) {
		return p // the pod was deleted, or its revision is over
	}
	if c.id != s.RunID(c.revision, g.env.Node) {
		return p // the slot has taken over another run
	}
	if g.assigned(w, &s) {
		p.awaitsPeers = workload.TraitsOf(w).Exclusive && !c.begun && g.takenElsewhere(c, &s)
		p.assigned = !p.awaitsPeers && !workload.Spent(w, &s) && (c.record != nil || c.pod.ID != "" || !g.draining)
	}
	if !p.assigned && staying && s.Home.Node != g.env.Node {
		p.handover, p.until = g.handsOver(c, &s)
	}
	return p
}

// mayMount lets a pod that has finished keep a volume that is held but stays. It writes nothing, and would run again if it were removed.
func (g *gate) mayMount(c *candidate) bool {
	m := storage.Mounts{Uses: c.workload.Claims(c.template, c.slot.Index), Has: c.pod.Claims}
	if g.storage.Held(m) && (g.storage.Vacates(m) || c.record == nil || !c.record.finished(c.pod)) {
		return false
	}
	return !g.storage.Misplaced(m)
}

// open reports whether anything of a workload may run here.
func (g *gate) open(w *state.Workload) bool {
	return !g.stopping && !(workload.TraitsOf(w).Exclusive && g.roster.NameContested()) && !g.plan.View().Stopped(w)
}

// drained reports whether this node's slots shall move away: because it goes down,
// or because its record says so. In the latter case it is there to stay, and starts
// again what has nowhere else to go.
func (g *gate) drained() bool { return g.draining || g.catalog.Node(g.env.Node).Drain }

// assigned reports whether this node is to execute a slot: as its home, unless it leaves and the stand-in
// serves, or as its stand-in while the home is away. A stand-in left over from an outage that is over starts nothing.
func (g *gate) assigned(w *state.Workload, s *state.Slot) bool {
	if s.Home.Node != g.env.Node {
		return s.HasStandIn() && s.StandIn.Node == g.env.Node && g.plan.View().MayStandIn(w, s)
	}
	leaves := g.drained() || g.plan.View().Leaves(w, g.env.Node)
	return !leaves || !s.HasStandIn() || !g.statuses.AvailableOn(s, s.StandIn.Node)
}

// takenElsewhere reports whether an Exclusive slot must not start here, since another live node
// runs it, or has not said yet since it was out of reach that it does not. A node that
// refuses it has not let go of it before it says nothing of it any more, but a
// stand-in need not wait for a home that cannot.
func (g *gate) takenElsewhere(c *candidate, s *state.Slot) bool {
	if g.env.Ablate == step.SetRule {
		return false
	}
	for name := range g.roster.Names() {
		if name != g.env.Node && g.roster.Live(name) && (!g.statuses.Fresh(name) || g.statuses.Mentions(name, s.ID, s.Home.Node == g.env.Node)) &&
			!g.writtenOff(name, c) {
			return true
		}
	}
	return false
}

// writtenOff reports whether a run need not wait for a sick node. That node may be unable to remove its pod, which has lost
// its replicated volume to this one. So it counts as one that is out of reach.
func (g *gate) writtenOff(node string, c *candidate) bool {
	return c.template != nil && g.storage.HasTakenOver(node, storage.Mounts{Uses: c.workload.Claims(c.template, c.slot.Index), Has: c.pod.Claims})
}

// handsOver reports whether a run goes on although its slot belongs elsewhere: nobody stops before the
// next one serves. An Exclusive slot cannot wait for that, and stops once another node can take it.
func (g *gate) handsOver(c *candidate, s *state.Slot) (goesOn bool, until step.Instant) {
	if !workload.TraitsOf(c.workload).Exclusive {
		if s.HasStandIn() && s.StandIn.Node != g.env.Node && g.relieves(s.StandIn.Node, c.record, s) {
			return false, 0
		}
		return g.awaitsHome(c, s, g.relieves(s.Home.Node, c.record, s))
	}
	switch at := g.plan.Assigned(s); {
	case c.pod.ID == "":
		return false, 0 // it starts where it belongs
	case at == "" && g.roster.Live(s.Home.Node) && g.statuses.Mentions(s.Home.Node, s.ID, false):
		return false, 0 // its home has it, though it shall not for long (seed 343 of kind returns)
	case at == "" || at == g.env.Node:
		return true, 0
	}
	return g.awaitsHome(c, s, true)
}

// relieves reports whether a node runs a slot so that a run here may stop. One of the former
// revision is also relieved by another such: of a new one that always crashes both would wait
// in vain. And where this one does not last either, nothing is lost with it.
func (g *gate) relieves(node string, r *record, s *state.Slot) bool {
	if g.statuses.AvailableOn(s, node) || r.revision == s.Run.Prev && g.statuses.EitherAvailableOn(s, node) {
		return true
	}
	return !g.statuses.Available(g.env.Node, r.id) && g.statuses.ReadyOn(s, node)
}

// awaitsHome keeps a run until the home of its slot is ready. A stand-in keeps it until the home has been
// ready for as long as the workload asks, as far as this node could see.
func (g *gate) awaitsHome(c *candidate, s *state.Slot, ready bool) (goesOn bool, until step.Instant) {
	r := c.record
	if !ready {
		r.back = 0
		return true, 0
	}
	r.back = cmp.Or(r.back, g.env.Now)
	if until = r.back + c.workload.Handback; s.HasStandIn() && s.StandIn.Node == g.env.Node && g.env.Now < until {
		return true, until
	}
	return false, 0
}

// lingers reports whether a run goes on that is not wanted any more, because slots above
// it are not gone yet: an ordered set shrinks from the top.
func (g *gate) lingers(c *candidate) bool {
	w := c.workload
	if !w.InOrder || c.pod.ID == "" || w.First > c.slot.Index {
		return false
	}
	for node, runs := range g.statuses.Runs(w.UID) {
		if !g.roster.Live(node) {
			continue
		}
		for _, o := range runs {
			if o.Slot.Index > c.slot.Index && !w.Counts(o.Slot.Index) {
				return true
			}
		}
	}
	return false
}

// heirPatience is how long the end of a deleted pod may be put off.
const heirPatience = 3 * time.Second

// awaitsHeir reports whether a pod that seems deleted may have been handed to another slot instead. That is written first,
// but to other records, which may still be on their way.
func (g *gate) awaitsHeir(r *record) bool {
	w := g.catalog.Workload(r.slot.ID.Workload)
	taken := g.catalog.Lost(r.slot.ID, r.id)
	s, stored := g.catalog.Slots(r.slot.ID.Workload)[r.slot.ID.Index]
	deleted := taken || w == nil || w.Stops || !stored || s.Run.Nonce != r.slot.Run.Nonce
	if r.wanted || r.stopped || !deleted || r.workload.Term > 0 || g.stopping {
		r.disowned = 0
		return false
	}
	r.disowned = cmp.Or(r.disowned, g.env.Now)
	return g.env.Now < r.disowned+heirPatience && (taken || g.env.Records.Overtaken() || g.env.Records.Pulling())
}

// awaitsStandIn reports whether it is worth keeping a run until another node has taken over. It is not for a
// StatefulSet, whose stand-in waits for this run to end, or for a Job, which serves nobody.
func (g *gate) awaitsStandIn(r *record) bool {
	w := g.catalog.Workload(r.slot.ID.Workload)
	if w == nil || workload.TraitsOf(w).Exclusive || workload.TraitsOf(w).Finite || !g.statuses.Ready(g.env.Node, r.id) {
		return false
	}
	s, ok := g.catalog.Slots(w.UID)[r.slot.ID.Index]
	return ok && s.HasStandIn() && g.catalog.Health(s.StandIn.Node) == scheduler.Serving && !g.statuses.EitherAvailableOn(&s, s.StandIn.Node)
}
