package edits

import (
	"fmt"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
)

// CheckSealed refuses a write that would put a Secret's value into a record in
// the clear: whoever asks has to seal it first.
func CheckSealed(key state.Key, values map[string][]byte) error {
	for path, value := range values {
		if value == nil || !state.SealedPath(key.Resource(), path) {
			continue
		}
		if _, err := state.SealedWith(value); err != nil {
			return fmt.Errorf("core: %s %s: %w; nothing was stored", key, path, err)
		}
	}
	return nil
}

// Create writes a new object.
func (e Edits) Create(key state.Key, uid crdt.UID, values map[string][]byte) error {
	if e.kindOf(key, state.Written(nil, values)).HasGenerations() {
		values[state.GenerationPath(e.Replica())] = state.NextGeneration(nil, e.Replica())
	}
	if err := e.Await(key, nil, values); err != nil {
		return err
	}
	return e.set(key, uid, values)
}

// Update writes the registers that the client changed. A value that is there
// already is not written again.
func (e Edits) Update(key state.Key, live *crdt.Object, old, next map[string][]byte) error {
	live = state.Expanded(live)
	delta := e.kindOf(key, live).Changes(live.Registers, old, next)
	if len(delta) == 0 {
		return nil
	}
	if err := keepsMark(live, delta); err != nil {
		return err
	}
	e.countSpec(key, live, delta)
	if live.Registers[state.ValidPath].Value != nil {
		if _, after, err := state.Preview(live, delta); err == nil {
			e.dropValid(key, live, after, delta)
		}
	}
	if err := e.Await(key, live, delta); err != nil {
		return err
	}
	return e.tooLarge(key, live, e.set(key, live.UID, delta))
}

// countSpec adds to what is to be written that it makes a new generation, and what else
// follows from an edit of the spec.
func (e Edits) countSpec(key state.Key, live *crdt.Object, delta map[string][]byte) {
	kind := e.kindOf(key, live)
	for path := range delta {
		if kind.Counts(path) {
			delta[state.GenerationPath(e.Replica())] = state.NextGeneration(live, e.Replica())
			e.Due(key, live, delta)
			return
		}
	}
}

// keepsMark refuses to let an object that is being deleted be held by something new, and
// keeps its mark.
func keepsMark(live *crdt.Object, delta map[string][]byte) error {
	life := state.LifeOf(live)
	if !life.Deleting {
		return nil
	}
	if value, written := delta[state.MarkPath]; written && value == nil {
		delete(delta, state.MarkPath)
	}
	next := state.LifeOf(state.Written(live, delta))
	fresh := slices.DeleteFunc(next.Finalizers, func(f string) bool { return slices.Contains(life.Finalizers, f) })
	if len(fresh) > 0 {
		return fmt.Errorf("%w: metadata.finalizers: Forbidden: no new finalizers can be added if the object is being deleted, found new finalizers %q", ErrInvalid, fresh)
	}
	return nil
}
