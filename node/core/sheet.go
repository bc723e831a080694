package core

import (
	"maps"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/scheduler"
)

// sheet remembers what each slot of a workload contributes to what is shown, so that a change costs only the slots that it concerns.
// Deployments, ReplicaSets, ReplicationControllers and DaemonSets have one. A row is derived again after a change of:
//
//   - its slot's record (touchSlot) or runs (touchRun)
//   - what the plan says of it, which includes who runs it (outdateReplanned)
//   - the standing of a node that has one of its pods (noteStanding)
//
// Anything else about the workload discards the sheet (touchWorkload). auditSheets looks for what is missing from this list.
type sheet struct {
	rows       map[state.SlotIndex]row // of the slots that are wanted or have runs
	stale      map[state.SlotIndex]bool
	total      tally
	byRevision map[string]tally
	// explained has the wanted slots, and at their positions in it. Readers share it, so it is copied before a change.
	explained []SlotExplanation
	at        map[state.SlotIndex]int
	// unreported are the slots with a pod that its node has not reported yet, and that node; "": the slot has no home.
	unreported map[state.SlotIndex]string
	placing    bool // see aboutToPlace
	// namesakes are slots whose pods got the same name by chance. They are derived together, so that one shows when the other goes.
	namesakes map[state.SlotIndex]bool
}

// row is what one slot contributes.
type row struct {
	pods     []state.Key
	revision string
	tally    tally
}

// tally counts slots.
type tally struct {
	wanted, placed, updated      int
	ready, available             int // at the slot's revision
	eitherReady, eitherAvailable int // at that, or at the one that it replaces
	healthy, moving              int // see slotHealth
	excess                       int // not wanted, and still on a live node
}

func (t tally) plus(times int, o tally) tally {
	return tally{
		t.wanted + times*o.wanted, t.placed + times*o.placed, t.updated + times*o.updated,
		t.ready + times*o.ready, t.available + times*o.available,
		t.eitherReady + times*o.eitherReady, t.eitherAvailable + times*o.eitherAvailable,
		t.healthy + times*o.healthy, t.moving + times*o.moving, t.excess + times*o.excess,
	}
}

func (c *Core) tallyOf(w *state.Workload, s *state.Slot) tally {
	if s.Home.Node == "" {
		return tally{wanted: 1}
	}
	t := tally{wanted: 1, placed: 1, updated: count(s.Run.Revision == w.Revision && s.Run.Prev == "")}
	if !slices.ContainsFunc(c.status.bySlot[s.ID], func(r placedRun) bool { return r.status.Ready }) {
		return t
	}
	ready, available := c.slotReady(s, s.Run.Revision), c.slotAvailable(s, s.Run.Revision)
	t.ready, t.eitherReady = count(ready), count(ready || c.slotEither(s, c.slotReady))
	t.available, t.eitherAvailable = count(available), count(available || c.slotEither(s, c.slotAvailable))
	t.healthy, t.moving = c.slotHealth(s)
	return t
}

// rowOf computes the row of a slot, and its pods.
func (c *Core) rowOf(w *state.Workload, s *state.Slot, wanted bool) (r row, pods []state.PodFace) {
	switch {
	case wanted:
		r.revision, r.tally = s.Run.Revision, c.tallyOf(w, s)
		pods = c.appendSlotFaces(nil, w, s, c.shownRunsOf(s.ID))
	case !c.wants(w, s.ID.Index):
		r.tally.excess = count(slices.ContainsFunc(c.status.bySlot[s.ID], func(run placedRun) bool { return c.live(run.node) }))
		for _, run := range c.shownRunsOf(s.ID) {
			pods = append(pods, c.podFace(w, s.ID, run.node, run.status))
		}
	}
	for i := range pods {
		r.pods = append(r.pods, podKey(&pods[i]))
	}
	return r, pods
}

// put replaces the row of a slot.
func (sh *sheet) put(index state.SlotIndex, r row) {
	old := sh.rows[index]
	sh.total = sh.total.plus(-1, old.tally).plus(1, r.tally)
	sh.byRevision[old.revision] = sh.byRevision[old.revision].plus(-1, old.tally)
	sh.byRevision[r.revision] = sh.byRevision[r.revision].plus(1, r.tally)
	if sh.rows[index] = r; len(r.pods) == 0 && r.tally == (tally{}) {
		delete(sh.rows, index)
	}
}

// blankSheet is a sheet whose rows are all yet to be derived.
func (c *Core) blankSheet(w *state.Workload) *sheet {
	sh := &sheet{
		rows: map[state.SlotIndex]row{}, stale: map[state.SlotIndex]bool{}, byRevision: map[string]tally{},
		explained: c.explainSlots(w), at: map[state.SlotIndex]int{},
		unreported: map[state.SlotIndex]string{}, placing: c.aboutToPlace(w), namesakes: map[state.SlotIndex]bool{},
	}
	for at := range sh.explained {
		index := sh.explained[at].Slot.ID.Index
		sh.at[index], sh.stale[index] = at, true
	}
	for _, runs := range c.status.runs[w.UID] {
		for _, r := range runs {
			sh.stale[r.Slot.Index] = true
		}
	}
	return sh
}

// takeStale lists the stale slots in order, and empties the set.
func (sh *sheet) takeStale() []state.SlotIndex {
	stale := slices.Sorted(maps.Keys(sh.stale))
	sh.stale = map[state.SlotIndex]bool{}
	return stale
}

// beginSheet derives every slot of a workload.
func (c *Core) beginSheet(w *state.Workload, shown map[state.Key]bool) {
	sh := c.blankSheet(w)
	pods := make([]state.PodFace, 0, len(sh.stale))
	for _, index := range sh.takeStale() {
		s := c.slotOf(w, index)
		pods = append(pods, c.deriveRow(w, sh, &s, shown)...)
	}
	c.serve(w.UID, w, pods)
	c.deriveTotals(w, sh, shown)
	if c.sched.booking.view != nil && !w.Paused { // while it is paused, a new slot's revision depends on all the others
		c.index.sheets[w.UID] = sh
	}
}

// updateSheet derives the stale slots of a workload.
func (c *Core) updateSheet(w *state.Workload, sh *sheet) {
	if placing := c.aboutToPlace(w); placing != sh.placing {
		sh.placing = placing
		sh.outdateUnreported("")
	}
	maps.Copy(sh.stale, sh.namesakes)
	var before []state.Key
	shown, copied := map[state.Key]bool{}, false
	for _, index := range sh.takeStale() {
		s := c.slotOf(w, index)
		before = append(before, sh.rows[index].pods...)
		c.serveSlot(w, index, c.deriveRow(w, sh, &s, shown))
		at, wanted := sh.at[index]
		if !wanted {
			continue
		}
		if e := c.explainSlot(w, &s); !e.equal(&sh.explained[at]) {
			if !copied {
				sh.explained, copied = slices.Clone(sh.explained), true
			}
			sh.explained[at] = e
		}
	}
	c.deriveTotals(w, sh, shown)
	for _, key := range before {
		if !shown[key] {
			c.withdraw(w.UID, key)
		}
	}
	maps.Copy(c.derived.objects[w.UID], shown)
}

// deriveRow shows the pods of a slot and returns them.
func (c *Core) deriveRow(w *state.Workload, sh *sheet, s *state.Slot, shown map[state.Key]bool) []state.PodFace {
	index := s.ID.Index
	_, wanted := sh.at[index]
	r, pods := c.rowOf(w, s, wanted)
	sh.put(index, r)
	if delete(sh.unreported, index); wanted && s.Home.Node == "" {
		sh.unreported[index] = ""
	}
	for i := range pods {
		if pods[i].Status == nil {
			sh.unreported[index] = pods[i].Node
		}
		if other := c.derived.pods[r.pods[i]].face.Slot; other.Workload == w.UID && other.Index != index {
			sh.namesakes[index], sh.namesakes[other.Index] = true, true
		}
		c.derivePod(w, &pods[i], shown)
	}
	return pods
}

// deriveTotals shows the workload itself, its revisions and its explanation.
func (c *Core) deriveTotals(w *state.Workload, sh *sheet, shown map[state.Key]bool) {
	switch {
	case w.Daemon():
		c.deriveDaemon(w, &sh.total, shown)
	case w.Plain():
		c.deriveReplicas(w, &sh.total, shown)
	default:
		c.deriveDeployment(w, sh, shown)
	}
	c.explain(w, sh.explained)
}

// outdate has a slot derived again when its workload is next due.
func (x *index) outdate(slot state.SlotID) {
	if sh := x.sheets[slot.Workload]; sh != nil {
		sh.stale[slot.Index] = true
	}
}

func (sh *sheet) outdateUnreported(node string) {
	for index, on := range sh.unreported {
		if on == node {
			sh.stale[index] = true
		}
	}
}

// outdateReplanned outdates the slots of which a plan says something new, or the whole sheet if it is about other slots.
func (x *index) outdateReplanned(uid crdt.UID, before, now []scheduler.Reason) {
	if !slices.EqualFunc(before, now, func(a, b scheduler.Reason) bool { return a.Slot == b.Slot }) {
		delete(x.sheets, uid)
		return
	}
	for i := range now {
		if now[i] != before[i] {
			x.outdate(now[i].Slot)
		}
	}
}

// standing is what the pods on a node depend on, besides their runs.
type standing struct {
	belongs, live, fresh bool
	hostIP               string
}

// outdateSheets follows the changes that name no workload.
func (c *Core) outdateSheets() {
	if c.todo.take(toShowPods) {
		clear(c.index.sheets)
	}
	if c.todo.has(toShowAll) {
		for name := range c.members.byName {
			c.noteStanding(name)
		}
	}
}

// noteStanding outdates the pods on a node if its standing has changed.
func (c *Core) noteStanding(node string) {
	now := standing{belongs: c.belongs(node), live: c.live(node), fresh: c.status.fresh[node]}
	var runs []state.RunStatus
	if s := c.statusOf(node); s != nil {
		now.hostIP, runs = s.HostIP, s.Runs
	}
	if now == c.derived.standings[node] {
		return
	}
	c.derived.standings[node] = now
	for i := range runs {
		c.index.outdate(runs[i].Slot)
	}
	for _, sh := range c.index.sheets {
		sh.outdateUnreported(node)
	}
}
