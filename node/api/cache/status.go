package cache

import "maps"

// SetStatuses gives stored objects a status that this node derives, in place of all that were given before. An object
// keeps it when it is written again, and loses it when it is deleted. The cache takes the map over. Errors are as of Apply.
func (c *Cache) SetStatuses(statuses map[Key]map[string]any) error {
	return c.change(func(w *writing) {
		touched := map[Key]map[string]any{}
		maps.Copy(touched, c.statuses)
		maps.Copy(touched, statuses)
		c.statuses = statuses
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
