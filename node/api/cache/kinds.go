package cache

import (
	"fmt"

	"holon/crdt/state"
)

// Kinds is the immutable set of kinds that a State shows. It is a *kinds.Registry, which this package cannot
// import, or state.Builtin until SetKinds is called.
type Kinds interface {
	Look(resource string) *state.Kind
}

// Kinds is the set of kinds that was published with this state.
func (s *State) Kinds() Kinds { return s.kinds }

// SetKinds publishes another set of kinds. In the same step, each resource whose row differs starts over: its
// watches end, its objects and history are dropped, and it gets those of the given objects that are its own.
// Errors are as of Apply.
func (c *Cache) SetKinds(kinds Kinds, objects []Object) error {
	return c.change(func(w *writing) {
		changed := func(resource string) bool { return w.kinds.Look(resource) != kinds.Look(resource) }
		rv := w.next()
		for resource := range w.trees {
			if changed(resource) {
				delete(w.trees, resource)
				c.backlogs[resource] = &backlog{lost: rv}
			}
		}
		for resource, watchers := range c.watchers {
			if changed(resource) {
				for watcher := range watchers {
					c.drop(watcher, KindChanged(resource))
				}
			}
		}
		w.kinds = kinds
		for _, o := range objects {
			w.put(o)
		}
	})
}

// KindChanged is the ErrGone that ends a watch when the row of its resource is replaced or removed.
func KindChanged(resource string) error {
	return fmt.Errorf("%w: the definition of %s has changed", ErrGone, resource)
}
