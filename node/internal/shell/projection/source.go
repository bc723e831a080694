package projection

import (
	"fmt"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/core"
)

// sourceOf shows a record as the user wrote it, Secrets sealed; nil if its object is gone. The result is valid
// until the cache has taken it.
func (p *Projection) sourceOf(kind *state.Kind, c core.Change) cache.Source {
	var f fresh
	if c.Stored != nil {
		f.flat, f.isFlat = kind.ViewFlat(c.Stored.Encoded())
	}
	if !f.isFlat {
		obj, ok, err := state.DecodeObject(c.Record)
		if err != nil {
			p.log.Warn("cannot convert a record to an object", "key", c.Key, "error", err)
		}
		if err != nil || !ok {
			return nil
		}
		f.value = kind.AddMeta(c.Key, obj.UID.String(), obj.Value)
	}
	f.shared = &shared{c.Stored, kind}
	p.scratch = append(p.scratch, f)
	return &p.scratch[len(p.scratch)-1]
}

// shared is an object that is decoded again for each reader, so that the store's bytes are its only copy.
type shared struct {
	stored *core.Stored
	kind   *state.Kind
}

// Value implements cache.Source.
func (s *shared) Value(k cache.Key) map[string]any {
	obj, ok, err := state.DecodeObject(s.stored.Record())
	if err != nil || !ok {
		panic(fmt.Sprintf("projection: %v makes no object any more: %v", k, err)) // it did for sourceOf
	}
	return s.kind.AddMeta(state.MakeKey(k.Resource, k.Namespace, k.Name), obj.UID.String(), obj.Value)
}

// Flat implements cache.Encoded.
func (s *shared) Flat() (state.Flat, bool) { return s.kind.ViewFlat(s.stored.Encoded()) }

// Size implements cache.Sized.
func (s *shared) Size() int { return len(s.stored.Encoded()) }

// Versions implements cache.Versioned.
func (s *shared) Versions(cache.Key) []map[string]any { return s.kind.Versions(s.stored.Record()) }

// fresh is a shared object with what sourceOf has just read of it, so that the cache need not read it again
// to compare it.
type fresh struct {
	*shared
	isFlat bool
	flat   state.Flat
	value  map[string]any // if it is not flat
}

// Value implements cache.Source.
func (f *fresh) Value(k cache.Key) map[string]any {
	if f.isFlat {
		return f.shared.Value(k)
	}
	return f.value
}

// Flat implements cache.Encoded, and Kept cache.Compact.
func (f *fresh) Flat() (state.Flat, bool) { return f.flat, f.isFlat }
func (f *fresh) Kept() cache.Source       { return f.shared }
