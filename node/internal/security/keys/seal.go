package keys

import (
	"errors"
	"fmt"

	"holon/crdt"
	"holon/crdt/seal"
	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
)

// Seal seals both sides of a write, with one key, so that what the
// client left alone is no difference. It happens here, on the node that took the
// write: core, disk and peers see sealed values only.
func (k *Keeper) Seal(op *core.Mutate) error {
	if op.Key.Resource() != state.Secrets || op.Delete {
		return nil
	}
	key, ok := k.ring.newest()
	if !ok {
		return fmt.Errorf("%w: it has no data key yet and gets one within seconds of reaching another member; see 'holon secrets keys'",
			holonv1.ErrSealed)
	}
	uid := op.UID
	if op.Create {
		uid = op.NewUID
	}
	for _, side := range []*map[string][]byte{&op.Old, &op.New} {
		sealed, err := state.SealRegisters(key, op.Key, uid, *side)
		if err != nil {
			return err
		}
		*side = sealed
	}
	return nil
}

// Open implements api.Keys.
func (k *Keeper) Open(o cache.Object) (cache.Object, error) {
	key := state.MakeKey(o.Resource, o.Namespace, o.Name)
	value := o.Value()
	uid, err := crdt.ParseUID(cache.UIDOf(value))
	if err == nil {
		value, err = state.OpenObject(key, uid, value, k.ring.find)
	}
	if err != nil {
		return o, k.sealedError(key, err)
	}
	o.Source = cache.Decoded(value)
	return o, nil
}

// sealedError says what to do about a value that does not open. What is stored
// stays as it is.
func (k *Keeper) sealedError(key state.Key, err error) error {
	resource, namespace, name := key.Split()
	next := "the value is damaged: delete the object and create it again"
	if locked := (*seal.LockedError)(nil); errors.As(err, &locked) {
		next = fmt.Sprintf("%s gets the key as soon as it reaches a member that has it ('holon secrets keys' there lists the "+
			"nodes that do not); "+
			"if all have lost it, restore the identity.json of one from a copy. The object is kept as it is", k.cfg.Identity.Name)
	}
	return fmt.Errorf("%w: %s %s/%s, %w; %s", holonv1.ErrSealed, resource, namespace, name, err, next)
}
