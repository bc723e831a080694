package show

import (
	"maps"
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
)

// sheet remembers what each slot of a workload contributes to what is shown, so that a change costs only the slots that it concerns.
// Deployments, ReplicaSets, ReplicationControllers and DaemonSets have one. A row is derived again after a change of:
//
//   - its slot's record or runs
//   - what the plan says of it, which includes who runs it
//   - the standing of a node that has one of its pods
//
// Any other change of the workload discards the sheet. Follow implements this list, and auditSheets looks for what it misses.
type sheet struct {
	rows  map[state.SlotIndex]row // of the slots that are wanted or have runs
	stale map[state.SlotIndex]bool
	sum   workload.Summary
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
	pods  []state.Key
	run   state.Run
	tally workload.Tally
}

func (pr *Presenter) rowOf(w *state.Workload, s *state.Slot, wanted bool) (r row, pods []state.PodFace) {
	switch {
	case wanted:
		r.run, r.tally = s.Run, pr.cluster.Tally(pr.plan.View(), w, s)
		pods = pr.appendSlotFaces(nil, w, s, pr.shownRunsOf(s.ID))
	case !pr.plan.Wants(w, s.ID.Index):
		r.tally.Excess = step.Count(slices.ContainsFunc(pr.statuses.SlotRuns(s.ID), func(run roster.Run) bool { return pr.roster.Live(run.Node) }))
		for _, run := range pr.shownRunsOf(s.ID) {
			pods = append(pods, pr.podFace(w, s.ID, run.Node, run.Status))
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
	sh.sum.Add(-1, old.run, old.tally)
	sh.sum.Add(1, r.run, r.tally)
	if sh.rows[index] = r; len(r.pods) == 0 && r.tally == (workload.Tally{}) {
		delete(sh.rows, index)
	}
}

// blankSheet is a sheet whose rows are all yet to be derived.
func (pr *Presenter) blankSheet(w *state.Workload) *sheet {
	sh := &sheet{
		rows: map[state.SlotIndex]row{}, stale: map[state.SlotIndex]bool{}, sum: workload.Summary{ByRevision: map[string]workload.Tally{}},
		explained: pr.explainSlots(w), at: map[state.SlotIndex]int{},
		unreported: map[state.SlotIndex]string{}, placing: pr.aboutToPlace(w), namesakes: map[state.SlotIndex]bool{},
	}
	for at := range sh.explained {
		index := sh.explained[at].Slot.ID.Index
		sh.at[index], sh.stale[index] = at, true
	}
	for _, runs := range pr.statuses.Runs(w.UID) {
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
func (pr *Presenter) beginSheet(w *state.Workload, shown map[state.Key]bool) {
	sh := pr.blankSheet(w)
	pods := make([]state.PodFace, 0, len(sh.stale))
	for _, index := range sh.takeStale() {
		s := pr.catalog.Slot(w, index)
		pods = append(pods, pr.deriveRow(w, sh, &s, shown)...)
	}
	pr.notePods(w.UID, pods)
	pr.deriveTotals(w, sh, shown)
	if pr.plan.View() != nil && !w.Paused { // while it is paused, a new slot's revision depends on all the others
		pr.sheets[w.UID] = sh
	}
}

// updateSheet derives the stale slots of a workload.
func (pr *Presenter) updateSheet(w *state.Workload, sh *sheet) {
	if placing := pr.aboutToPlace(w); placing != sh.placing {
		sh.placing = placing
		sh.invalidateUnreported("")
	}
	maps.Copy(sh.stale, sh.namesakes)
	var before []state.Key
	shown, copied := map[state.Key]bool{}, false
	for _, index := range sh.takeStale() {
		s := pr.catalog.Slot(w, index)
		before = append(before, sh.rows[index].pods...)
		pr.env.Journal.Add(step.Change{Kind: step.SlotShown, Slot: s.ID, Pods: pr.deriveRow(w, sh, &s, shown)})
		at, wanted := sh.at[index]
		if !wanted {
			continue
		}
		if e := pr.explainSlot(w, &s); !e.equal(&sh.explained[at]) {
			if !copied {
				sh.explained, copied = slices.Clone(sh.explained), true
			}
			sh.explained[at] = e
		}
	}
	pr.deriveTotals(w, sh, shown)
	for _, key := range before {
		if !shown[key] {
			pr.withdraw(w.UID, key)
		}
	}
	maps.Copy(pr.objects[w.UID], shown)
}

// deriveRow shows the pods of a slot and returns them.
func (pr *Presenter) deriveRow(w *state.Workload, sh *sheet, s *state.Slot, shown map[state.Key]bool) []state.PodFace {
	index := s.ID.Index
	_, wanted := sh.at[index]
	r, pods := pr.rowOf(w, s, wanted)
	sh.put(index, r)
	if delete(sh.unreported, index); wanted && s.Home.Node == "" {
		sh.unreported[index] = ""
	}
	for i := range pods {
		if pods[i].Status == nil {
			sh.unreported[index] = pods[i].Node
		}
		if other := pr.pods[r.pods[i]].face.Slot; other.Workload == w.UID && other.Index != index {
			sh.namesakes[index], sh.namesakes[other.Index] = true, true
		}
		pr.derivePod(w, &pods[i], shown)
	}
	return pods
}

// deriveTotals shows the workload itself, its revisions and its explanation.
func (pr *Presenter) deriveTotals(w *state.Workload, sh *sheet, shown map[state.Key]bool) {
	workload.Of(w).Show(pr.cluster, pr.plan.View(), w, &sh.sum, pr.displayInto(shown))
	pr.explain(w, sh.explained)
}

// invalidate has a slot derived again when its workload is next due.
func (pr *Presenter) invalidate(slot state.SlotID) {
	if sh := pr.sheets[slot.Workload]; sh != nil {
		sh.stale[slot.Index] = true
	}
}

func (sh *sheet) invalidateUnreported(node string) {
	for index, on := range sh.unreported {
		if on == node {
			sh.stale[index] = true
		}
	}
}

// standing is what the pods on a node depend on, besides their runs.
type standing struct {
	belongs, live, fresh bool
	hostIP               string
}

// noteStanding invalidates the pods on a node if its standing has changed.
func (pr *Presenter) noteStanding(node string) {
	now := standing{belongs: pr.roster.Belongs(node), live: pr.roster.Live(node), fresh: pr.statuses.Fresh(node)}
	var runs []state.RunStatus
	if s := pr.statuses.Of(node); s != nil {
		now.hostIP, runs = s.HostIP, s.Runs
	}
	if now == pr.standings[node] {
		return
	}
	pr.standings[node] = now
	for i := range runs {
		pr.invalidate(runs[i].Slot)
		if heir, taken := pr.catalog.Heir(runs[i].Run); taken { // its node may not have heard of that
			pr.invalidate(heir.ID)
		}
	}
	for _, sh := range pr.sheets {
		sh.invalidateUnreported(node)
	}
}

// auditSheets compares each sheet that claims to be up to date, and the pods that are shown by it, with a fresh one.
func (pr *Presenter) auditSheets(say step.Say) {
	for uid, specs := range pr.specs {
		for revision, made := range specs {
			if made.template != pr.catalog.Template(uid, revision) {
				say("a spec of %s is kept for a template that is gone", uid)
			}
		}
	}
	for uid, kept := range pr.sheets {
		w := pr.catalog.Workload(uid)
		if len(kept.stale) > 0 || pr.plan.Batching(uid) || kept.placing != pr.aboutToPlace(w) {
			continue
		}
		fresh, keys := pr.blankSheet(w), map[state.Key]bool{}
		for index := range fresh.stale {
			s := pr.catalog.Slot(w, index)
			_, wanted := fresh.at[index]
			r, pods := pr.rowOf(w, &s, wanted)
			fresh.put(index, r)
			for i, key := range r.pods {
				keys[key] = true
				if is, ok := pr.pods[key]; !ok || !samePod(&is.face, &pods[i]) && !kept.namesakes[index] {
					say("%s is %+v, shown is %+v", key, pods[i], is.face)
				}
			}
		}
		for key := range pr.objects[uid] {
			if key.Resource() == state.Pods && !keys[key] {
				say("%s is gone, and still shown", key)
			}
		}
		for revision, t := range kept.sum.ByRevision {
			if fresh.sum.ByRevision[revision] != t || fresh.sum.Total != kept.sum.Total {
				say("%s counts %+v, kept is %+v", w.Key, fresh.sum.ByRevision, kept.sum.ByRevision)
			}
		}
		if !slices.EqualFunc(fresh.explained, kept.explained, func(a, b SlotExplanation) bool { return a.equal(&b) }) {
			say("%s is explained by %+v, kept is %+v", w.Key, fresh.explained, kept.explained)
		}
	}
}
