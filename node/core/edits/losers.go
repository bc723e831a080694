package edits

import (
	"maps"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
)

// spareBuried repeats spareLoser for the objects that one side has deleted as losers while they were alive on the other. There they may
// have got data, or won against a third object, and the tombstone wipes that out.
func (e Edits) spareBuried(key state.Key, ours, theirs *crdt.Record) {
	objects := slices.AppendSeq(slices.Collect(maps.Values(ours.Objects)), maps.Values(theirs.Objects))
	// The oldest first, since it may have the mark of the next one.
	slices.SortFunc(objects, func(a, b *crdt.Object) int { return a.Birth.Stamp.Compare(b.Birth.Stamp) })
	for _, o := range objects {
		if now := e.Record(key); o.Dead == nil && now.Gone(o.UID) && hasLostName(now, o.UID) {
			if err := e.spareLoser(key, o); err != nil {
				e.Tell(true, key, "NameConflict", "cannot take over from the younger object %s: %v", o.UID, err)
			}
		}
	}
}

// hasLostName reports whether an object of a record has spareLoser's mark for a UID.
func hasLostName(rec *crdt.Record, uid crdt.UID) bool {
	if rec.Live() == nil {
		return false
	}
	for _, o := range rec.Objects {
		if _, marked := o.Registers[state.ConflictPath(uid)]; marked || state.IsCustom(o) && slices.Contains(state.Names(o), uid.String()) {
			return true
		}
	}
	return false
}

// spareLoser keeps what is worth keeping of a claim or a Snapshot that is deleted because an
// older one bears its name: the mark that nobody wanted its data gone, its own marks of those
// that had lost to it before, whose data it may have, and where the data of a claim is, if the
// other has none.
func (e Edits) spareLoser(key state.Key, loser *crdt.Object) error {
	if rec := e.Record(key); state.IsCustom(rec.Live()) { // or what an operator has made for it would be collected, claims included
		marks := map[string][]byte{}
		state.Inherit(marks, loser)
		if maps.DeleteFunc(marks, func(path string, _ []byte) bool { return rec.Live().Registers[path].Value != nil }); len(marks) == 0 {
			return nil
		}
		return e.set(key, rec.Live().UID, marks)
	}
	if key.Resource() != state.Claims && key.Resource() != state.Snapshots {
		return nil
	}
	live, marks := e.Record(key).Live(), map[string][]byte{}
	mark := func(path string) {
		if _, marked := live.Registers[path]; !marked {
			marks[path] = nil
		}
	}
	mark(state.ConflictPath(loser.UID))
	for path := range loser.Registers {
		if uid, ok := (&state.Conflict{Path: path}).LoserOf(); ok && uid != live.UID {
			mark(path)
		}
	}
	if len(marks) > 0 {
		if err := e.set(key, live.UID, marks); err != nil {
			return err
		}
	}
	if key.Resource() == state.Snapshots {
		return nil
	}
	theirs, ours := state.BindingOf(loser), state.BindingOf(live)
	if theirs.Node == "" || ours != (state.Binding{}) {
		return nil
	}
	// The binding alone would name the node that has made a replicated volume, and not its primary.
	for _, path := range []string{state.ClaimClass, state.CustodyPath(theirs.Volume), state.ClaimBinding} {
		g := loser.Registers[path]
		if g.Value == nil {
			continue
		}
		err := e.Write(key, func(rec *crdt.Record, w crdt.Write) (*crdt.Record, error) {
			return rec.SetRanked(live.UID, w, path, g.Stamp.Rank, g.Value)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
