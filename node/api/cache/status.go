package cache

import (
	"maps"
	"reflect"

	"holon/crdt/state"
)

// SetStatuses gives stored objects a status that this node derives, in place of all that were given before. An object
// keeps it when it is written again, and loses it when it is deleted. Errors are as of Apply.
func (c *Cache) SetStatuses(statuses map[Key]map[string]any) error {
	return c.SetStatusesOf("", statuses)
}

// SetStatusesOf is SetStatuses for the objects of one resource. Those of the others keep theirs.
func (c *Cache) SetStatusesOf(resource string, statuses map[Key]map[string]any) error {
	return c.change(func(w *writing) {
		touched, next := map[Key]bool{}, map[Key]map[string]any{}
		for k, status := range c.statuses {
			if resource == "" || k.Resource == resource {
				touched[k] = true
			} else {
				next[k] = status
			}
		}
		for k, status := range statuses {
			if next[k] = status; touched[k] && reflect.DeepEqual(c.statuses[k], status) {
				delete(touched, k) // to put it would decode the object twice, only to find it the same
			} else {
				touched[k] = true
			}
		}
		c.statuses = next
		for k := range touched {
			if o := w.find(k); o != nil {
				w.put(*o)
			}
		}
	})
}

// withStatus is a stored object with fields of its status that are derived.
type withStatus struct {
	stored Source
	status map[string]any
}

// Value implements Source.
func (s withStatus) Value(k Key) map[string]any {
	value, status := maps.Clone(s.stored.Value(k)), map[string]any{}
	kept, _ := value["status"].(map[string]any)
	maps.Copy(status, kept)
	maps.Copy(status, s.status)
	value["status"] = status
	return value
}

// Size implements Sized.
func (s withStatus) Size() int { return SizeOf(s.stored) }

// shown is the source of an object with the status that it is to have now.
func (c *Cache) shown(o *Object) Source {
	source := o.Source
	if _, is := source.(passing); is {
		return source
	}
	if before, ok := source.(withStatus); ok {
		source = before.stored
	}
	status := c.statuses[o.Key]
	if status == nil {
		return source
	}
	if compact, ok := source.(Compact); ok {
		source = compact.Kept()
	}
	return withStatus{source, status}
}

// passing is what a client has written over something that holon derives.
type passing struct{ Decoded }

// Overrule shows watchers an object as a client has changed it, and then as it was, in one step: what they would see in
// Kubernetes, where the controller sets it back. It returns the first of the two; false if there is no such object.
func (c *Cache) Overrule(k Key, written func(value map[string]any) map[string]any) (shown Object, there bool, err error) {
	err = c.change(func(w *writing) {
		o := w.find(k)
		if there = o != nil; !there {
			return
		}
		w.put(Object{Key: k, Token: o.Token, Source: passing{written(o.Value())}})
		shown = *w.find(k)
		w.put(*o)
	})
	return shown, there, err
}

// Renew deletes a derived object and makes it again, as its controller in Kubernetes would. It has another UID until it is
// next derived, or a client that waits for the deletion would wait forever.
func (c *Cache) Renew(k Key) error {
	return c.change(func(w *writing) {
		if o := w.find(k); o != nil {
			value := maps.Clone(o.Value())
			meta := maps.Clone(value["metadata"].(map[string]any))
			value["metadata"], meta["uid"] = meta, state.DerivedUID("renewed", UIDOf(value), FormatRV(o.RV)).String()
			w.put(Object{Key: k, Source: Decoded(value)})
		}
	})
}
