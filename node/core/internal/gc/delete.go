package gc

import (
	"cmp"
	"iter"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// Delete deletes an object, or marks it as deleting if finalizers or contents hold it.
func Delete(env *step.Env, key state.Key, how state.Cascade) error {
	live := env.Records.Record(key).Live()
	if live == nil {
		return nil
	}
	life := state.LifeOf(live)
	finalizers := life.Finalized(how)
	if len(finalizers) == 0 && !filled(env, key) || env.Ablate == step.HoldRule {
		return env.Edits.Bury(key)
	}
	delta, err := env.Kinds.OfObjects(key, live).Mark(live, &life, finalizers, cmp.Or(env.Timestamp(), step.UnknownTime))
	if err != nil || len(delta) == 0 {
		return err
	}
	if kind := env.Kinds.OfObjects(key, live); kind.HasGenerations() && !life.Deleting { // or controllers that filter by it miss the mark
		delta[state.GenerationPath(env.Records.ID())] = state.NextGeneration(live, env.Records.ID())
	}
	if key.Resource() == state.Definitions && !life.Deleting {
		seen := state.Seen{}
		for _, of := range instances(env, key, 0) {
			seen.Add(env.Records.Record(of).Live())
		}
		delta[state.SeenPath] = state.EncodeRegister(seen)
	}
	return env.Set(key, live.UID, delta)
}

// Release deletes a marked object for good if nothing holds it any more.
func Release(env *step.Env, key state.Key) error {
	live := env.Records.Record(key).Live()
	if life := state.LifeOf(live); !life.Deleting || life.Held() || filled(env, key) {
		return nil
	}
	return env.Edits.Bury(key)
}

// filled reports whether a key names a namespace with something in it or in its spec.finalizers, or a definition with objects.
func filled(env *step.Env, key state.Key) bool {
	return len(held(env, key, 1)) > 0 || key.Resource() == state.Namespaces && len(state.NamespaceHolders(env.Records.Record(key).Live())) > 0
}

// held lists what has to go before an object can, up to a number; 0: all.
func held(env *step.Env, key state.Key, most int) []state.Key {
	switch resource, _, name := key.Split(); resource {
	case state.Namespaces:
		return Contents(env, name, most)
	case state.Definitions:
		return instances(env, key, most)
	}
	return nil
}

// Contents lists what users keep in a namespace, up to a number; 0: all.
func Contents(env *step.Env, namespace string, most int) (found []state.Key) {
	for _, resource := range env.Kinds.InNamespaces() {
		for key := range living(env, state.MakeKey(resource, namespace, "")) {
			if found = append(found, key); len(found) == most {
				return found
			}
		}
	}
	return found
}

// instances lists the objects that go with a definition: those that it serves, unless its deleter did not know of them.
func instances(env *step.Env, definition state.Key, most int) (found []state.Key) {
	_, _, resource := definition.Split()
	kind, live := env.Kinds.Look(resource), env.Records.Record(definition).Live()
	if !kind.Custom || live == nil {
		return nil
	}
	seen := state.SeenBy(live)
	for key, o := range living(env, state.Key(resource+"/")) {
		if kind.Holds(key) && (seen == nil || seen.Has(o) || env.Ablate == step.SeenRule) {
			if found = append(found, key); len(found) == most {
				break
			}
		}
	}
	return found
}

// living yields the live objects whose keys have a prefix.
func living(env *step.Env, prefix state.Key) iter.Seq2[state.Key, *crdt.Object] {
	return func(yield func(state.Key, *crdt.Object) bool) {
		keys := env.Records.Keys()
		i, _ := slices.BinarySearch(keys, prefix)
		for ; i < len(keys) && keys[i] > prefix && keys[i].Within(prefix); i++ {
			if live := env.Records.Record(keys[i]).Live(); live != nil && !yield(keys[i], live) {
				return
			}
		}
	}
}
