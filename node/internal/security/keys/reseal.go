package keys

import (
	"context"
	"errors"
	"time"

	"holon/crdt"
	"holon/crdt/seal"
	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/scheduler"
)

const (
	// resealBatch bounds the objects that one pass writes again.
	resealBatch = 16
	// resealQuiet is how long every member has been in reach before old values are
	// sealed anew. A re-seal is a write like any other: beside an edit on the other
	// side of a split it could be the one that wins, and undo it.
	resealQuiet = 10 * time.Second
)

// resealer remembers when the cluster was last seen incomplete.
type resealer struct {
	since core.Instant // every member is in reach; 0: not
	done  uint64       // resourceVersion at which nothing was left to do
	key   seal.ID      // with this key as the newest
}

// reseal writes some Secrets again that have values under an old key: each is
// done by the first live node in its own rendezvous order. The write fails if the
// record has changed meanwhile, and the next pass looks again.
func (k *Keeper) reseal(ctx context.Context, r *resealer) {
	if !k.everybodyIsHere() {
		r.since = 0
		return
	}
	if r.since == 0 {
		r.since = k.cfg.Now()
	}
	newest, ok := k.ring.newest()
	if !ok || k.cfg.Now()-r.since < resealQuiet {
		return
	}
	objects, rv := k.cfg.Cache.List(state.Secrets, "")
	if r.done == rv && r.key == newest.ID() {
		return
	}
	_, alive := k.keyMembers()
	left := 0
	for _, o := range objects {
		if !staleUnder(o, newest.ID()) {
			continue
		}
		if left++; left > resealBatch || scheduler.Rank(uidOf(o), alive, k.cfg.Identity.Name) != 0 {
			continue
		}
		if err := k.resealOne(ctx, o, newest); err != nil && !errors.Is(err, core.ErrConflict) {
			k.cfg.Log.Warn("cannot encrypt a secret with the newest key", "secret", o.Key, "error", err)
		}
	}
	if left == 0 {
		r.done, r.key = rv, newest.ID()
	}
}

func (k *Keeper) everybodyIsHere() bool {
	for _, m := range k.cfg.View().Members {
		if m.State != "alive" && m.State != "left" {
			return false
		}
	}
	return true
}

func (k *Keeper) resealOne(ctx context.Context, o cache.Object, newest seal.Key) error {
	opened, err := k.Open(o)
	if err != nil {
		return err
	}
	key, uid := state.MakeKey(o.Resource, o.Namespace, o.Name), uidOf(o)
	old, err := object.Registers(state.Builtin().Look(o.Resource), o.Value())
	if err != nil {
		return err
	}
	plain, err := object.Registers(state.Builtin().Look(o.Resource), opened.Value())
	if err != nil {
		return err
	}
	sealed, err := state.SealRegisters(newest, key, uid, plain)
	if err != nil {
		return err
	}
	// Only what is under another key: an equal write would be one all the same.
	for path := range old {
		if id, err := state.SealedWith(old[path]); err == nil && id == newest.ID() {
			sealed[path] = old[path]
		}
	}
	_, err = k.cfg.Ask(ctx, core.Mutate{Key: key, UID: uid, Token: o.Token, Old: old, New: sealed})
	return err
}

func uidOf(o cache.Object) crdt.UID {
	uid, _ := crdt.ParseUID(cache.UIDOf(o.Value()))
	return uid
}

func staleUnder(o cache.Object, newest seal.ID) bool {
	for id := range keysIn(o) {
		if id != newest {
			return true
		}
	}
	return false
}

// keysIn are the data keys under which an object of the cache has values.
func keysIn(o cache.Object) map[seal.ID]bool {
	found := map[seal.ID]bool{}
	flat, err := object.Registers(state.Builtin().Look(o.Resource), o.Value())
	if err != nil {
		return found
	}
	for path, value := range flat {
		if !state.SealedPath(o.Resource, path) {
			continue
		}
		if id, err := state.SealedWith(value); err == nil {
			found[id] = true
		}
	}
	return found
}
