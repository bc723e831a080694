package problems

import (
	"cmp"

	"holon/node/api/cache"
)

// digest keeps a summary of each object of a resource, and reads an object again only when it has changed.
type digest[T any] struct {
	mark  cache.Mark
	items []item[T] // in the cache's order
}

type item[T any] struct {
	cache.Key
	rv      uint64
	summary T
}

func (d *digest[T]) of(now *cache.State, resource string, summarize func(cache.Object) T) []item[T] {
	if now.Mark(resource) == d.mark {
		return d.items
	}
	objects, last := now.List(resource, ""), d.items
	d.mark, d.items = now.Mark(resource), make([]item[T], len(objects))
	for i, o := range objects {
		for len(last) > 0 && last[0].rv != o.RV && cmp.Or(cmp.Compare(last[0].Namespace, o.Namespace), cmp.Compare(last[0].Name, o.Name)) <= 0 {
			last = last[1:]
		}
		if len(last) > 0 && last[0].rv == o.RV && last[0].Key == o.Key {
			d.items[i], last = last[0], last[1:]
		} else {
			d.items[i] = item[T]{o.Key, o.RV, summarize(o)}
		}
	}
	return d.items
}
