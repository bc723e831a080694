package edits

import (
	"errors"
	"fmt"

	"holon/crdt"
	"holon/crdt/state"
)

// Compact frees the registers of removed fields, for an object that is near the
// bound of RegistersMax: a new object with the same fields and slots takes its
// place, if it may have another UID. All of its writes are in one batch.
func (e Edits) Compact(key state.Key, recreate bool, newUID crdt.UID) (crdt.UID, error) {
	rec := e.Record(key)
	live := rec.Live()
	if live == nil {
		return crdt.UID{}, ErrNotFound
	}
	if key.Resource() == state.Claims {
		return crdt.UID{}, fmt.Errorf("%w: a claim cannot be recreated, because its data belongs to its UID", ErrInvalid)
	}
	if state.IsCustom(live) || key.Resource() == state.Definitions {
		return crdt.UID{}, fmt.Errorf("%w: operators know this object by its UID, so it is not recreated; removed fields do not fill it up", ErrInvalid)
	}
	absent, all := state.Absent(live)
	if !recreate {
		return crdt.UID{}, fmt.Errorf("%w: %d of at most %d fields are in use, %d of them by fields that were removed; "+
			"to free these, replace the object (--recreate): same spec, same pods, another UID; "+
			"an edit made at the same time on the other side of a partition is lost", ErrInvalid, all, state.FieldsMax, absent)
	}
	values, err := e.kinds().Of(key).Compacted(live, e.Replica())
	if err != nil {
		return crdt.UID{}, err
	}
	// A younger object that lost the name here would take it: the new one is younger.
	for uid := range rec.Objects {
		if kept := state.KeepLoser(rec, uid); kept != nil {
			values[state.ConflictPath(uid)] = kept
		}
	}
	// The whole change is tried before any of it is written: a dot cannot be taken
	// back, and an object that was deleted cannot either.
	if _, err := e.setIn(key, nil, newUID, trial, values); err != nil {
		return crdt.UID{}, err
	}
	if err := e.Bury(key); err != nil {
		return crdt.UID{}, err
	}
	e.Tell(false, key, "Compacted", "freed the space of %d removed fields; the new UID is %s", absent, newUID)
	return newUID, e.set(key, newUID, values)
}

// trial is a write that is never stored.
var trial = crdt.Write{
	Dot:   crdt.Dot{Replica: crdt.ReplicaID{1}, Counter: 1},
	Stamp: crdt.Stamp{Time: 1, Replica: crdt.ReplicaID{1}},
}

// tooLarge adds the next step to the refusal of a write that found no room.
func (e Edits) tooLarge(key state.Key, live *crdt.Object, err error) error {
	if live == nil || !errors.Is(err, crdt.ErrTooLarge) {
		return err
	}
	absent, _ := state.Absent(live)
	if absent == 0 {
		return err
	}
	resource, namespace, name := key.Split()
	if namespace != "" {
		namespace = " -n " + namespace
	}
	return fmt.Errorf("%w; %d removed fields still take up space; to free it: holon compact %s/%s%s --recreate",
		err, absent, resource, name, namespace)
}
