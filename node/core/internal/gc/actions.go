package gc

import (
	"fmt"
	"slices"
	"strings"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// DeleteObject is Delete as an action. Event, if it has a reason, is recorded first.
type DeleteObject struct {
	Key   state.Key
	How   state.Cascade
	Event step.Fact
}

func (a DeleteObject) String() string { return "delete " + string(a.Key) }

func (a DeleteObject) Apply(env *step.Env) error {
	if e := a.Event; e.Reason != "" {
		env.Tell(e.Warning, e.About, e.Reason, "%s", e.Message)
	}
	return Delete(env, a.Key, a.How)
}

// Bury deletes one of holon's own records, which have no finalizers.
type Bury struct{ Key state.Key }

func (a Bury) String() string            { return "bury " + string(a.Key) }
func (a Bury) Apply(env *step.Env) error { return env.Edits.Bury(a.Key) }

type release struct{ key state.Key }

func (a release) String() string            { return "release " + string(a.key) }
func (a release) Apply(env *step.Env) error { return Release(env, a.key) }

// disown removes references to some owners from an object.
type disown struct {
	key    state.Key
	owners []string // UIDs, as the references spell them
}

func (a disown) String() string {
	return fmt.Sprintf("orphan %s of %s", a.key, strings.Join(a.owners, " "))
}

func (a disown) Apply(env *step.Env) error {
	live := env.Records.Record(a.key).Live()
	if live == nil {
		return nil
	}
	delta, err := env.Kinds.OfObjects(a.key, live).Disowned(live, func(o state.Owner) bool { return slices.Contains(a.owners, o.UID) })
	if err != nil || len(delta) == 0 {
		return err
	}
	return env.Set(a.key, live.UID, delta)
}

// removeFinalizer also deletes the object if that was its last one.
type removeFinalizer struct {
	key       state.Key
	finalizer string
}

func (a removeFinalizer) String() string { return fmt.Sprintf("take %s from %s", a.finalizer, a.key) }

func (a removeFinalizer) Apply(env *step.Env) error {
	live := env.Records.Record(a.key).Live()
	if live == nil {
		return nil
	}
	life := state.LifeOf(live)
	delta, err := env.Kinds.OfObjects(a.key, live).WithoutFinalizer(live, &life, a.finalizer)
	if err != nil || len(delta) == 0 {
		return err
	}
	if len(life.Finalizers) == 1 && !filled(env, a.key) {
		return env.Edits.Bury(a.key)
	}
	return env.Set(a.key, live.UID, delta)
}

// deleteLoser deletes an object that lost its name. If it said something else than the winner,
// that is kept in the winner as a conflict.
type deleteLoser struct {
	key state.Key
	uid crdt.UID
}

func (a deleteLoser) String() string { return fmt.Sprintf("delete the younger %s %s", a.key, a.uid) }

func (a deleteLoser) Apply(env *step.Env) error {
	rec := env.Records.Record(a.key)
	kept := state.KeepLoser(rec, a.uid)
	if results := state.Results(rec.Objects[a.uid], rec.Live()); len(results) > 0 {
		if err := env.Set(a.key, rec.Live().UID, results); err != nil {
			return err
		}
	}
	if err := env.Remove(a.key, a.uid); err != nil || kept == nil {
		return err
	}
	env.Warn(a.key, "NameConflict", "two objects were created with this name; the older one is kept and %s is deleted; see 'holon conflicts'", a.uid)
	if err := env.Set(a.key, rec.Live().UID, map[string][]byte{state.ConflictPath(a.uid): kept}); err != nil {
		env.Warn(a.key, "NameConflict", "the contents of %s could not be kept: %v", a.uid, err)
	}
	return nil
}
