package edits

import (
	"maps"
	"slices"
	"strings"

	"holon/crdt"
	"holon/crdt/state"
)

// Merged looks at what a join has brought together: it says what is in conflict
// now, what a delete has swallowed, and keeps the last valid form of a workload
// that is invalid as a merge. Those who only receive a merge say nothing of it.
// Its Events name fields and not their values, because their readers may have no right to the object.
func (e Edits) Merged(key state.Key, ours, theirs, joined *crdt.Record) {
	kind := e.kindOf(key, ours.Live(), theirs.Live())
	if !kind.Shown() {
		return
	}
	if ours.Vector.Covers(theirs.Vector) || theirs.Vector.Covers(ours.Vector) {
		return // one side knew all that the other did
	}
	for uid := range joined.Objects {
		e.lostEdits(key, state.LostEdits(ours, theirs, uid))
		e.lostEdits(key, state.LostEdits(theirs, ours, uid))
	}
	e.newConflicts(kind, key, ours, theirs, joined)
	if kind.Custom {
		e.mergedCustom(key, ours, theirs, joined)
	}
	e.spareBuried(key, ours, theirs)
	now := e.Record(key) // what came back although it was purged is deleted by now
	e.collapse(key, now)
	e.keepValid(key, ours, theirs, now)
}

// mergedCustom says that a custom object is now what neither side wrote, so that somebody checks it against its schema.
func (e Edits) mergedCustom(key state.Key, ours, theirs, joined *crdt.Record) {
	if back := slices.Concat(state.LostRemovals(ours, theirs, joined), state.LostRemovals(theirs, ours, joined)); len(back) > 0 {
		e.Tell(true, key, "EditLost", "%s: removed on one side of a partition, and back, because the other side stored the object under a new schema",
			strings.Join(back[:min(len(back), saidMax)], ", "))
	}
	lost := state.Covered(joined, ours, theirs)
	for _, l := range lost[:min(len(lost), saidMax)] {
		e.Tell(true, key, "EditLost", "%s: the value from %s is lost, because the other side of a partition wrote that field under another schema",
			l.Field, e.Author(l.Losers[0].Replica))
	}
	if len(lost) > saidMax {
		e.Tell(true, key, "EditLost", "and %d more fields", len(lost)-saidMax)
	}
	if live := joined.Live(); live != nil && !ours.Gone(live.UID) && !theirs.Gone(live.UID) {
		e.Tell(false, key, state.MergedReason, "writes from two sides of a partition were merged")
	}
}

// saidMax bounds what is said of one merge: a ConfigMap may have thousands of fields.
const saidMax = 8

// lostEdits tells of writes to an object that was deleted meanwhile.
func (e Edits) lostEdits(key state.Key, lost []state.Conflict) {
	for i, l := range lost {
		if i == saidMax {
			e.Tell(true, key, "EditLost", "and %d more fields", len(lost)-i)
			return
		}
		e.Tell(true, key, "EditLost", "%s: the value from %s is lost, because the object had been deleted on %s",
			l.Field, e.Author(l.Losers[0].Replica), e.Author(l.Winner.Replica))
	}
}

// newConflicts tells of conflicts that neither side had.
func (e Edits) newConflicts(kind *state.Kind, key state.Key, ours, theirs, joined *crdt.Record) {
	known := map[string]bool{}
	for _, rec := range []*crdt.Record{ours, theirs} {
		for _, was := range kind.Conflicts(rec) {
			known[was.Path] = true
		}
	}
	fresh := slices.DeleteFunc(kind.Conflicts(joined), func(x state.Conflict) bool { return known[x.Path] || len(x.Losers) == 0 })
	for i, now := range fresh {
		if i == saidMax {
			e.Tell(true, key, "FieldConflict", "and %d more fields; see 'holon conflicts'", len(fresh)-i)
			return
		}
		loser := now.Losers[0]
		if _, object := now.LoserOf(); object {
			if !isWorkload(key) { // that of a workload is told of when it is buried
				e.Tell(true, key, "NameConflict", "two objects were created with this name, on %s and on %s; the older one is kept; "+
					"see 'holon conflicts'",
					e.Author(now.Winner.Replica), e.Author(loser.Replica))
			}
			continue
		}
		e.Tell(true, key, "FieldConflict", "%s: the value from %s won over the one from %s; see 'holon conflicts'",
			now.Field, e.Author(now.Winner.Replica), e.Author(loser.Replica))
	}
}

// collapse deletes an object that lost its name to one that says the same: nobody
// has to decide anything, also not when one of them is edited later. So does a Lease. Losers among
// workloads are buried with what they run.
func (e Edits) collapse(key state.Key, joined *crdt.Record) {
	live := joined.Live()
	if live == nil || isWorkload(key) || agreed(joined) {
		return
	}
	for _, uid := range slices.SortedFunc(maps.Keys(joined.Objects), crdt.UID.Compare) {
		if o := joined.Objects[uid]; o == live || o.Dead != nil || !e.kinds().Of(key).LastWins && state.KeepLoser(joined, uid) != nil {
			continue
		}
		err := e.spareLoser(key, joined.Objects[uid])
		if err == nil {
			err = e.remove(key, uid)
		}
		if err != nil {
			e.Tell(true, key, "NameConflict", "cannot delete the younger object %s: %v", uid, err)
		}
	}
}

// agreed reports whether the voters say which object of a record counts.
func agreed(rec *crdt.Record) bool {
	for _, o := range rec.Objects {
		if state.Agreed(o) {
			return true
		}
	}
	return false
}

func isWorkload(key state.Key) bool {
	return state.Plans(key.Resource())
}

// keepValid stores the last valid form of a workload that two valid edits have
// made invalid together: ours, or theirs if ours was invalid. Of several nodes
// that do so at once one wins, for all.
func (e Edits) keepValid(key state.Key, ours, theirs, joined *crdt.Record) {
	if !isWorkload(key) {
		return
	}
	live := joined.Live()
	if live == nil || live.Registers[state.ValidPath].Value != nil || state.KeepValid(key, live) != nil {
		return
	}
	kept := state.KeepValid(key, ours.Objects[live.UID])
	if kept == nil {
		kept = state.KeepValid(key, theirs.Objects[live.UID])
	}
	if kept == nil {
		return // it was never valid in this view: nothing is made worse
	}
	if err := e.set(key, live.UID, map[string][]byte{state.ValidPath: kept}); err != nil {
		e.Tell(true, key, "MergedInvalid", "cannot keep the last valid version: %v", err)
		return
	}
	value, err := state.BuildObject(live)
	if err == nil {
		err = e.kinds().Of(key).Judge(key, live, value)
	}
	e.Tell(true, key, "MergedInvalid", "edits from two sides of a partition are invalid together; the last valid version runs: %v", err)
}
