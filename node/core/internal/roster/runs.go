package roster

import (
	"cmp"
	"maps"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// Run is a run as some node reports it.
type Run struct {
	Node   string
	Status *state.RunStatus
}

func (r Run) equal(o Run) bool { return r.Node == o.Node && r.Status.Equal(o.Status) }

// OfNonce reports whether the run has the present nonce of its slot, so its pod was not deleted.
func (r Run) OfNonce(s *state.Slot) bool {
	return r.Status.Run == s.RunID(r.Status.Revision, r.Node)
}

// runIndex holds the runs of all statuses.
type runIndex struct {
	runs   map[crdt.UID]map[string][]*state.RunStatus // by workload and node, sorted by run
	bySlot map[state.SlotID][]Run                     // sorted by node and run
	heirs  map[state.RunID]Heir
}

// Heir is the slot that has taken over a run, and the revision that the run has there.
type Heir struct {
	Slot     state.SlotID
	Revision string
}

// indexed is a copy of a run as it is indexed: under its heir, even before its node has heard of that.
func (x *runIndex) indexed(r *state.RunStatus) *state.RunStatus {
	r = new(*r) // a pointer into the status would keep all of it alive
	if heir, taken := x.heirs[r.Run]; taken {
		r.Slot, r.Revision = heir.Slot, heir.Revision
	}
	return r
}

// Reassign says which slot has taken over a run; zero: none has.
func (st *Statuses) Reassign(run state.RunID, to Heir) {
	each := func(do func(string, *state.RunStatus)) {
		for node, s := range st.All() {
			if r := s.Find(run); r != nil {
				r = st.indexed(r)
				do(node, r)
				st.noteRun(r)
				st.env.Journal.NoteSlot(step.RunTaken, r.Slot)
			}
		}
	}
	each(st.remove)
	if delete(st.heirs, run); to != (Heir{}) {
		st.heirs[run] = to
	}
	each(st.add)
}

func newRunIndex() runIndex {
	return runIndex{map[crdt.UID]map[string][]*state.RunStatus{}, map[state.SlotID][]Run{}, map[state.RunID]Heir{}}
}

// move keeps runs when a node's status is replaced; nil: none. It returns those that differ, as they were and as they are.
func (x *runIndex) move(node string, before, after *state.NodeStatus) []*state.RunStatus {
	gone, come := state.DiffRuns(before, after)
	for i, r := range gone {
		gone[i] = x.indexed(r)
		x.remove(node, gone[i])
	}
	for i, r := range come {
		come[i] = x.indexed(r)
		x.add(node, come[i])
	}
	return append(gone, come...)
}

func (x *runIndex) add(node string, r *state.RunStatus) {
	runs := x.runs[r.Slot.Workload][node]
	at, _ := slices.BinarySearchFunc(runs, r, byRun)
	step.SetIn(x.runs, r.Slot.Workload, node, slices.Insert(runs, at, r))
	x.bySlot[r.Slot] = append(x.bySlot[r.Slot], Run{node, r})
	slices.SortFunc(x.bySlot[r.Slot], func(a, b Run) int { return cmp.Or(cmp.Compare(a.Node, b.Node), byRun(a.Status, b.Status)) })
}

func (x *runIndex) remove(node string, r *state.RunStatus) {
	if runs := deleteFirst(x.runs[r.Slot.Workload][node], r.Equal); len(runs) > 0 {
		x.runs[r.Slot.Workload][node] = runs
	} else {
		step.DeleteIn(x.runs, r.Slot.Workload, node)
	}
	if x.bySlot[r.Slot] = deleteFirst(x.bySlot[r.Slot], Run{node, r}.equal); len(x.bySlot[r.Slot]) == 0 {
		delete(x.bySlot, r.Slot)
	}
}

func byRun(a, b *state.RunStatus) int { return cmp.Compare(a.Run, b.Run) }

func deleteFirst[T any](list []T, is func(T) bool) []T {
	if at := slices.IndexFunc(list, is); at >= 0 {
		return slices.Delete(list, at, at+1)
	}
	return list
}

func sameRuns(a, b []Run) bool { return slices.EqualFunc(a, b, Run.equal) }

func sameRunsByNode(a, b map[string][]*state.RunStatus) bool {
	return maps.EqualFunc(a, b, func(a, b []*state.RunStatus) bool { return slices.EqualFunc(a, b, (*state.RunStatus).Equal) })
}

// Runs are the runs of a workload by node, whether or not the nodes are trusted.
func (st *Statuses) Runs(workload crdt.UID) map[string][]*state.RunStatus { return st.runs[workload] }

// SlotRuns are the runs of a slot, whether or not their nodes are trusted.
func (st *Statuses) SlotRuns(slot state.SlotID) []Run { return st.bySlot[slot] }

// MemberRuns lists the runs of a workload on nodes that are members, by node, this one last.
func (st *Statuses) MemberRuns(uid crdt.UID) (runs []Run) {
	byNode := st.runs[uid]
	add := func(node string) {
		for _, r := range byNode[node] {
			runs = append(runs, Run{node, r})
		}
	}
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		if node != st.env.Node && st.roster.Belongs(node) {
			add(node)
		}
	}
	add(st.env.Node)
	return runs
}

// Ready reports whether a trusted node says that a run is ready.
func (st *Statuses) Ready(node string, run state.RunID) bool {
	return st.Believed(node) && isReady(st.Of(node).Find(run))
}

// Available reports whether a trusted node says that a run has been ready for long enough.
func (st *Statuses) Available(node string, run state.RunID) bool {
	return st.Believed(node) && isAvailable(st.Of(node).Find(run))
}

func isReady(r *state.RunStatus) bool { return r != nil && r.Ready }

func isAvailable(r *state.RunStatus) bool { return isReady(r) && !r.Warming }

// SlotReady reports whether the home or the stand-in of a slot has a ready run of it at a revision.
func (st *Statuses) SlotReady(s *state.Slot, revision string) bool {
	return st.slotSome(s, revision, isReady)
}

// SlotAvailable is SlotReady for a run that has been ready for long enough.
func (st *Statuses) SlotAvailable(s *state.Slot, revision string) bool {
	return st.slotSome(s, revision, isAvailable)
}

// slotSome looks for such a run on the nodes that a slot may run on. Whole workloads are asked this, so the run's ID, which is a
// hash, is compared last.
func (st *Statuses) slotSome(s *state.Slot, revision string, is func(*state.RunStatus) bool) bool {
	return slices.ContainsFunc(st.bySlot[s.ID], func(r Run) bool {
		return is(r.Status) && r.Status.Revision == revision &&
			(r.Node == s.Home.Node || s.HasStandIn() && r.Node == s.StandIn.Node) && st.Believed(r.Node) && r.OfNonce(s)
	})
}

// ReadyOn reports whether a node has a ready run of a slot's present revision.
func (st *Statuses) ReadyOn(s *state.Slot, node string) bool {
	return isReady(st.runOn(s, s.Run.Revision, node))
}

// AvailableOn is ReadyOn for a run that has been ready for long enough.
func (st *Statuses) AvailableOn(s *state.Slot, node string) bool {
	return isAvailable(st.runOn(s, s.Run.Revision, node))
}

// EitherAvailableOn is AvailableOn for the present revision or the one that it replaces.
func (st *Statuses) EitherAvailableOn(s *state.Slot, node string) bool {
	return st.AvailableOn(s, node) || s.Run.Prev != "" && isAvailable(st.runOn(s, s.Run.Prev, node))
}

// runOn returns the status of a slot's run on a node, or nil if there is none or the node is not trusted. It does not search by ID alone:
// a run that another slot has taken over keeps its ID, and the former slot would not be told when that run changes.
func (st *Statuses) runOn(s *state.Slot, revision, node string) *state.RunStatus {
	for _, r := range st.bySlot[s.ID] {
		if r.Node == node && st.Believed(node) && r.Status.Run == s.RunID(revision, node) {
			return r.Status
		}
	}
	return nil
}

// Mentions reports whether a node's status has a run of a slot. Refused runs count only if refusals is set.
func (st *Statuses) Mentions(node string, slot state.SlotID, refusals bool) bool {
	return slices.ContainsFunc(st.runs[slot.Workload][node], func(r *state.RunStatus) bool {
		return r.Slot == slot && (r.Refused == "" || refusals)
	})
}

// Served reports whether some live node has an available run of a slot, wherever it belongs now.
func (st *Statuses) Served(slot state.SlotID) bool {
	return slices.ContainsFunc(st.bySlot[slot], func(r Run) bool {
		return !r.Status.Stopping && st.Available(r.Node, r.Status.Run)
	})
}

// Finished reports whether a run of a slot has come to its end.
func (st *Statuses) Finished(slot state.SlotID) bool {
	return slices.ContainsFunc(st.bySlot[slot], func(r Run) bool { return r.Status.Phase == state.Succeeded || r.Status.Phase == state.Failed })
}
