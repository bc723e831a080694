package gc

import (
	"cmp"
	"slices"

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
	delta, err := env.Kinds.Of(key).Mark(live, &life, finalizers, cmp.Or(env.Timestamp(), step.UnknownTime))
	if err != nil || len(delta) == 0 {
		return err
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

// filled reports whether a key names a namespace with something in it.
func filled(env *step.Env, key state.Key) bool {
	_, _, name := key.Split()
	return key.Resource() == state.Namespaces && len(Contents(env, name, 1)) > 0
}

// Contents lists what users keep in a namespace, up to a number; 0: all.
func Contents(env *step.Env, namespace string, most int) (found []state.Key) {
	keys := env.Records.Keys()
	for _, resource := range env.Kinds.InNamespaces() {
		prefix := state.MakeKey(resource, namespace, "")
		i, _ := slices.BinarySearch(keys, prefix)
		for ; i < len(keys) && keys[i] > prefix && keys[i].Within(prefix); i++ {
			if env.Records.Record(keys[i]).Live() != nil {
				found = append(found, keys[i])
			}
			if len(found) == most && most > 0 {
				return found
			}
		}
	}
	return found
}
