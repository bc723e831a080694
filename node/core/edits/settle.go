package edits

import (
	"fmt"

	"holon/crdt"
	"holon/crdt/state"
)

// KeepWinner is a loser that stands for the winner.
const KeepWinner = -1

// Settle answers the conflict at a path of an object: it writes the place anew, with the
// winner's value or with that of a loser, by its index, so that nobody is asked again.
func (e Edits) Settle(key state.Key, path string, loser int) error {
	rec := e.Record(key)
	live := rec.Live()
	if live == nil {
		return ErrNotFound
	}
	if path == state.UnservedPath {
		return e.dropUnserved(key, live, loser)
	}
	for _, conflict := range e.kinds().Of(key).Conflicts(rec) {
		if conflict.Path != path {
			continue
		}
		if loser == KeepWinner {
			return e.dropLosers(key, live, &conflict)
		}
		if loser < 0 || loser >= len(conflict.Losers) {
			return fmt.Errorf("%w: %s has only %d lost values", ErrNotFound, conflict.Field, len(conflict.Losers))
		}
		return e.takeLoser(key, rec, &conflict, conflict.Losers[loser].Value)
	}
	return fmt.Errorf("%w: no conflict at %s", ErrNotFound, state.FieldName(path))
}

// dropUnserved deletes a custom object whose kind is not served. Nobody could remove its finalizers.
func (e Edits) dropUnserved(key state.Key, live *crdt.Object, loser int) error {
	switch kind := e.kinds().Of(key); {
	case !state.IsCustom(live) || kind.Custom && kind.Holds(key):
		return fmt.Errorf("%w: its kind is served", ErrNotFound)
	case loser != KeepWinner:
		return fmt.Errorf("%w: to get it back, create the CustomResourceDefinition %s again", ErrInvalid, key.Resource())
	}
	return e.Bury(key)
}

func (e Edits) dropLosers(key state.Key, live *crdt.Object, conflict *state.Conflict) error {
	value := live.Registers[conflict.Path].Value
	loser, whole := conflict.LoserOf()
	switch {
	case whole:
		return e.forgetLoser(key, live, loser)
	case conflict.Gone:
		value = nil
	}
	return e.set(key, live.UID, map[string][]byte{conflict.Path: value})
}

// forgetLoser removes what is kept of an object that lost its name, or itself.
func (e Edits) forgetLoser(key state.Key, live *crdt.Object, loser crdt.UID) error {
	path := state.ConflictPath(loser)
	if live.Registers[path].Value != nil {
		if err := e.set(key, live.UID, map[string][]byte{path: nil}); err != nil {
			return err
		}
	}
	o := e.Record(key).Objects[loser]
	if o == nil || o.Dead != nil {
		return nil
	}
	if err := e.spareLoser(key, o); err != nil {
		return err
	}
	return e.remove(key, loser)
}

func (e Edits) takeLoser(key state.Key, rec *crdt.Record, conflict *state.Conflict, value []byte) error {
	live := rec.Live()
	if conflict.Gone {
		return fmt.Errorf("%w: the list element that contains %s was removed: add it again with this value, or drop the conflict",
			ErrInvalid, conflict.Field)
	}
	delta := map[string][]byte{conflict.Path: value}
	loser, whole := conflict.LoserOf()
	if whole {
		var err error
		if delta, err = e.replaceBy(key, live, value); err != nil {
			return err
		}
	}
	if err := e.judgeWrite(key, live, delta); err != nil {
		return err
	}
	e.countSpec(key, live, delta)
	if err := e.Await(key, live, delta); err != nil {
		return err
	}
	if len(delta) > 0 {
		if err := e.set(key, live.UID, delta); err != nil {
			return err
		}
	}
	if !whole {
		return nil
	}
	return e.forgetLoser(key, e.Record(key).Live(), loser)
}

// replaceBy gives the registers to write so that an object says what another one
// said, but for when it was made.
func (e Edits) replaceBy(key state.Key, live *crdt.Object, text []byte) (map[string][]byte, error) {
	next, err := state.ReadKept(text)
	if err != nil {
		return nil, err
	}
	before, err := state.BuildObject(live)
	if err != nil {
		return nil, err
	}
	was, _ := before["metadata"].(map[string]any)
	meta, _ := next["metadata"].(map[string]any)
	if meta == nil {
		meta = map[string]any{}
	}
	for _, own := range state.OwnMeta {
		if v, ok := was[own]; ok {
			meta[own] = v
		}
	}
	if len(meta) > 0 {
		next["metadata"] = meta
	}
	if state.IsCustom(live) || key.Resource() == state.Definitions {
		delete(before, "status") // which the loser has not kept
	}
	old, err := e.kinds().Of(key).Flatten(before)
	if err != nil {
		return nil, err
	}
	new, err := e.kinds().Of(key).Flatten(next)
	return e.kinds().Of(key).Changes(state.Expanded(live).Registers, old, new), err
}

// judgeWrite refuses a write that would make a valid object invalid or change
// what may not change, and takes the last valid form away once it is not needed.
func (e Edits) judgeWrite(key state.Key, live *crdt.Object, delta map[string][]byte) error {
	before, after, err := state.Preview(live, delta)
	if err != nil {
		return err
	}
	if err := e.kinds().Of(key).JudgeUpdate(key, live, after, before); err != nil && e.kinds().Of(key).Judge(key, live, before) == nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	e.dropValid(key, live, after, delta)
	return nil
}

// dropValid takes the last valid form away if the object will be valid itself.
func (e Edits) dropValid(key state.Key, live *crdt.Object, after map[string]any, delta map[string][]byte) {
	if live.Registers[state.ValidPath].Value != nil && e.kinds().Of(key).Judge(key, live, after) == nil {
		delta[state.ValidPath] = nil
	}
}
