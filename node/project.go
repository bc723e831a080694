package node

import (
	"fmt"
	"iter"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/internal/object"
)

// project makes the cache show what a durable batch brought. Plain kinds are
// shown as they are stored; derived objects come from the core.
func (n *Node) project(changed []core.Change, derived []core.Derived) {
	states := make([]cache.Object, 0, len(changed)+len(derived)) // Source nil: gone
	for _, c := range changed {
		if o, shown := n.follow(c); shown {
			states = append(states, o)
		}
	}
	for _, d := range derived {
		o := cache.Object{Key: object.APIKey(d.Key), Token: d.Token}
		switch {
		case d.Pod != nil:
			o.Source = object.Pod{Decoded: d.Value, Ref: d.Pod}
		case d.Value != nil:
			o.Source = cache.Decoded(d.Value)
		}
		states = append(states, o)
	}
	n.show(states)
}

// projectMax bounds what projectAll hands to the cache at once.
const projectMax = 1024

// projectAll shows what is stored when the node starts.
func (n *Node) projectAll(records iter.Seq[core.Change]) {
	var states []cache.Object
	for c := range records {
		if o, shown := n.follow(c); shown {
			states = append(states, o)
		}
		if len(states) == projectMax {
			n.show(states)
			states = states[:0]
		}
	}
	n.show(states)
}

// follow takes note of a change. If readers see the record itself, or nothing any
// more, it says what to show.
func (n *Node) follow(c core.Change) (o cache.Object, shown bool) {
	n.explain.NoteConflicts(c)
	resource := c.Key.Resource()
	kind := state.Look(resource)
	switch {
	case resource == state.Tokens:
		n.tokens.follow(n, c)
	case resource == state.DataKeys || resource == state.Members:
		n.keys.Follow(c)
	case !kind.Shown():
	case kind.Reader != state.Planners:
		return cache.Object{Key: object.APIKey(c.Key), Token: c.Token, Source: n.plain(c)}, true
	case c.Record.Live() == nil:
		n.explain.Forget(c.Key)
		// A pod is shown until its program has ended, see core.Core.
		return cache.Object{Key: object.APIKey(c.Key)}, resource != state.Pods
	}
	return cache.Object{}, false
}

// show hands the last state of each object to the cache.
func (n *Node) show(states []cache.Object) {
	objects, gone := newest(states)
	if len(objects)+len(gone) == 0 {
		return
	}
	if err := n.cfg.Cache.Apply(objects, gone); err != nil {
		n.log.Error("cannot reserve resourceVersions", "error", err)
	}
}

// newest keeps the last state of each object: a batch may show one and take it
// back, or the other way round.
func newest(states []cache.Object) (objects []cache.Object, gone []cache.Key) {
	objects = make([]cache.Object, 0, len(states))
	last := make(map[cache.Key]int, len(states))
	for i := range states {
		last[states[i].Key] = i
	}
	for i := range states {
		switch {
		case last[states[i].Key] != i:
		case states[i].Source == nil:
			gone = append(gone, states[i].Key)
		default:
			objects = append(objects, states[i])
		}
	}
	return objects, gone
}

// plain shows a kind that is stored as the user wrote it, Secrets sealed; nil if it
// is gone.
func (n *Node) plain(c core.Change) cache.Source {
	stored := (*shared)(c.Stored)
	if stored != nil {
		if flat, ok := stored.Flat(); ok {
			return freshFlat{stored, flat}
		}
	}
	obj, ok, err := state.DecodeObject(c.Record)
	if err != nil {
		n.log.Warn("cannot convert a record to an object", "key", c.Key, "error", err)
		return nil
	}
	if !ok {
		return nil
	}
	return fresh{stored, state.AddMeta(c.Key, obj.UID.String(), obj.Value)}
}

// shared is an object that is decoded for each reader anew, so that the store's
// bytes are the only copy of it.
type shared core.Stored

// Value implements cache.Source.
func (s *shared) Value(k cache.Key) map[string]any {
	obj, ok, err := state.DecodeObject((*core.Stored)(s).Record())
	if err != nil || !ok {
		panic(fmt.Sprintf("node: %v makes no object any more: %v", k, err)) // it did for plain
	}
	return state.AddMeta(state.MakeKey(k.Resource, k.Namespace, k.Name), obj.UID.String(), obj.Value)
}

// Flat implements cache.Encoded.
func (s *shared) Flat() (state.Flat, bool) { return state.ViewFlat((*core.Stored)(s).Encoded()) }

// Size implements cache.Sized.
func (s *shared) Size() int { return len((*core.Stored)(s).Encoded()) }

// Versions implements cache.Versioned.
func (s *shared) Versions(k cache.Key) []map[string]any {
	return state.Versions(state.MakeKey(k.Resource, k.Namespace, k.Name), (*core.Stored)(s).Record())
}

// fresh is one that is not flat, and was just decoded.
type fresh struct {
	*shared
	value map[string]any
}

// Value implements cache.Source, and Kept cache.Compact.
func (f fresh) Value(cache.Key) map[string]any { return f.value }
func (f fresh) Kept() cache.Source             { return f.shared }

// freshFlat is one that was just found to be flat, and so was not decoded.
type freshFlat struct {
	*shared
	flat state.Flat
}

// Flat implements cache.Encoded, and Kept cache.Compact.
func (f freshFlat) Flat() (state.Flat, bool) { return f.flat, true }
func (f freshFlat) Kept() cache.Source       { return f.shared }
