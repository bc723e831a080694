package plan

import (
	"maps"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/scheduler"
)

// booking is the scheduler's view, kept from plan to plan, so that a plan costs
// what has changed. It is made anew when a node or its liveness changes. After each
// plan, and until the next change:
//
//   - view.Nodes are this node and the members that have not left; live are those
//     of them who are there; both sorted by name
//   - every wanted slot is booked once: on the node that runs it in this view, or
//     else on the one that was chosen for it when it was planned last, if any
//   - of says what is booked, for exactly the workloads of which something is
//
// Audit compares it with one made from nothing.
type booking struct {
	view   *scheduler.View // nil before the first plan
	live   []string
	of     map[crdt.UID]booked
	awake  step.Instant // Roster.Awake when the majority was counted
	unsure bool         // somebody live was not heard since then; his word alone may change the majority
}

// booked is what is booked of one workload, by node, once per slot.
type booked struct {
	workload *state.Workload // as it was: its demand is what was booked
	runs     []string        // of slots that somebody runs
	chosen   []string        // of slots for which a node was chosen
}

// renewView makes the view anew if something has changed that concerns every
// workload. It reports whether that was in doubt, and whether it was so.
func (pl *Planner) renewView() (doubted, rebuilt bool) {
	b := &pl.booking
	if b.view != nil && !pl.allDue && !pl.majorityMoved() {
		b.view.Now = pl.env.Now
		return false, false
	}
	pl.allDue = true // what runs here follows from the view, too
	pl.noteTroubles()
	if pl.rebuild || b.view == nil || !pl.sameHealth(b.view) {
		pl.booking, pl.rebuild = pl.freshBooking(), false
		return true, true
	}
	b.view.Now, b.awake, b.unsure = pl.env.Now, pl.roster.Awake(), pl.roster.Unheard()
	return true, false
}

// sameHealth reports whether a view is still right about all that follows from who is there. A suspicion and its refutation, which
// are frequent in a busy cluster, rarely change any of it.
func (pl *Planner) sameHealth(v *scheduler.View) bool {
	alone, together := pl.roster.MajoritySince()
	if v.Majority != pl.roster.Majority() || v.Held != pl.roster.HomesHeld() || v.AloneSince != alone || v.TogetherSince != together {
		return false
	}
	for _, n := range v.Nodes {
		now := scheduler.Node{Name: n.Name, Health: pl.catalog.Health(n.Name)}
		pl.troubled(&now)
		if n.Health != now.Health || n.Since != now.Since || n.Silent == pl.roster.Live(n.Name) || n.Unsteady != pl.roster.Unsteady(n.Name) {
			return false
		}
	}
	return true
}

// majorityMoved counts again where time or words alone may have changed the
// majority: after this node slept. A word touches nothing, so each Step asks (seed
// 2668 of the histories).
func (pl *Planner) majorityMoved() bool {
	b := &pl.booking
	if b.view == nil || !b.unsure && b.awake == pl.roster.Awake() && !pl.roster.Slow() {
		return false
	}
	if b.view.Majority != pl.roster.Majority() {
		return true // until the view is made anew
	}
	b.awake, b.unsure = pl.roster.Awake(), pl.roster.Unheard()
	return false
}

// freshBooking gathers what the scheduler may know, with every wanted slot booked
// on the node that runs it. Bookings are sums: their order does not matter.
func (pl *Planner) freshBooking() booking {
	b := booking{
		view: pl.emptyView(),
		live: pl.roster.LiveNodes(), of: make(map[crdt.UID]booked, len(pl.catalog.Workloads())), awake: pl.roster.Awake(), unsure: pl.roster.Unheard(),
	}
	b.bookAll(pl.cluster)
	return b
}

// emptyView is the scheduler's view with nothing booked.
func (pl *Planner) emptyView() *scheduler.View {
	v := &scheduler.View{
		Majority: pl.roster.Majority(), Held: pl.roster.HomesHeld(), Refused: pl.refusals.by, Pin: pl.Pin, Now: pl.env.Now, LostAfter: pl.cfg.LostAfter,
		Isolated: pl.cluster.AllIsolated, Tenant: pl.tenant,
	}
	if pl.catalog.Follows(defaults.Preemption) {
		v.Preempts = func(w *state.Workload) bool { return pl.catalog.Preempts(&w.Template.Spec) }
	}
	v.AloneSince, v.TogetherSince = pl.roster.MajoritySince()
	for _, name := range pl.roster.Nodes() {
		v.Nodes = append(v.Nodes, pl.viewNode(name))
	}
	return v
}

func (pl *Planner) tenant(uid crdt.UID) scheduler.Tenant {
	w := pl.catalog.Workload(uid)
	if w == nil {
		return scheduler.Tenant{}
	}
	return scheduler.Tenant{Template: w.Template, Priority: pl.catalog.Priority(&w.Template.Spec)}
}

func (b *booking) bookAll(c *workload.Cluster) {
	for _, w := range c.Catalog.Workloads() {
		b.book(w, workload.Of(w).Slots(c, b.view, w))
	}
}

// CopyView is a view with everything booked, chosen nodes included, that may be changed.
func (pl *Planner) CopyView() *scheduler.View {
	b := pl.freshBooking()
	for uid, kept := range pl.booking.of {
		if pl.catalog.Workload(uid) != kept.workload {
			continue // changed since
		}
		for _, node := range kept.chosen {
			b.view.Occupy(kept.workload, node)
		}
	}
	return b.view
}

func (pl *Planner) viewNode(name string) *scheduler.Node {
	n := &scheduler.Node{Name: name, Health: pl.catalog.Health(name), Silent: !pl.roster.Live(name), Unknown: true, Daemon: state.DaemonIndex(name), Unsteady: pl.roster.Unsteady(name), Slots: map[crdt.UID]int{}}
	if s := pl.statuses.Of(name); s != nil {
		n.Allocatable, n.HostPortsOnly, n.Unknown = s.Allocatable, s.HostPortsOnly, s.Runtime == ""
		n.Enforces, n.Devices, n.NoReplicas = s.Enforcement.Able, s.Devices, !s.Disks.Able
	}
	n.Level = pl.roster.Levels.Of(name)
	stored := pl.catalog.Node(name)
	n.Taints, n.Unschedulable = slices.Concat(stored.Taints, pl.statuses.Of(name).Taints()), stored.Unschedulable
	n.Labels = pl.catalog.Labels(name)
	pl.troubled(n)
	return n
}

// book books the wanted slots of a workload of which nothing is booked on those
// who run them.
func (b *booking) book(w *state.Workload, slots []state.Slot) {
	runs := make([]string, 0, len(slots))
	for i := range slots {
		if node := b.view.Assigned(w, &slots[i]); node != "" {
			b.view.Occupy(w, node)
			runs = append(runs, node)
		}
	}
	if len(runs) > 0 {
		b.of[w.UID] = booked{workload: w, runs: runs}
	}
}

// choose remembers what Place has booked for a workload beside its runners.
func (b *booking) choose(w *state.Workload, nodes []string) {
	if len(nodes) > 0 {
		b.of[w.UID] = booked{workload: w, runs: b.of[w.UID].runs, chosen: nodes}
	}
}

// release takes back what is booked of a workload; false: the view has to be made
// anew.
func (b *booking) release(uid crdt.UID) bool {
	old := b.of[uid]
	delete(b.of, uid)
	for _, node := range old.all() {
		if !b.view.Release(old.workload, node) {
			return false
		}
	}
	return true
}

// rebook books anew who runs the workloads that are due, before any of them is
// planned, and gives what was booked. Where that leaves room behind, those that wait
// for room are due, too. A booking that is added lets in only workloads with pod affinity; see
// planDue.
func (pl *Planner) rebook(due map[crdt.UID]bool) (before map[crdt.UID]booked) {
	before = make(map[crdt.UID]booked, len(due))
	freed, known := pl.rebookEach(due, before)
	if freed && known {
		_, known = pl.rebookEach(pl.waiting, before)
		maps.Copy(due, pl.waiting)
	}
	if !known {
		pl.booking = pl.freshBooking()
		maps.Copy(due, pl.everything())
	}
	return before
}

// grown reports whether something is booked of those who are due where it was not
// before.
func (pl *Planner) grown(due map[crdt.UID]bool, before map[crdt.UID]booked) bool {
	for uid := range due {
		if now := pl.booking.of[uid]; !contained(now.all(), before[uid].all()) {
			return true
		}
	}
	return false
}

func (b booked) all() []string { return slices.Concat(b.runs, b.chosen) }

// rebookEach reports whether it made room somewhere; known is false if what is
// booked cannot be known any more.
func (pl *Planner) rebookEach(uids map[crdt.UID]bool, before map[crdt.UID]booked) (freed, known bool) {
	b := &pl.booking
	for uid := range uids {
		old, w := b.of[uid], pl.catalog.Workload(uid)
		if _, again := before[uid]; !again {
			before[uid] = old
		}
		if !b.release(uid) {
			return freed, false
		}
		if w != nil {
			b.book(w, pl.Slots(w))
		}
		resized := old.workload != nil && old.workload != w
		freed = freed || resized || !contained(old.all(), b.of[uid].runs)
	}
	return freed, true
}

// contained reports whether every element of part, as often as it is there, is in
// whole.
func contained(part, whole []string) bool {
	if len(part) > len(whole) {
		return false
	}
	count := make(map[string]int, len(whole))
	for _, s := range whole {
		count[s]++
	}
	for _, s := range part {
		if count[s]--; count[s] < 0 {
			return false
		}
	}
	return true
}
