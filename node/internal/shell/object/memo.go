package object

import (
	"sync"

	apiruntime "k8s.io/apimachinery/pkg/runtime"

	"holon/node/api/cache"
)

// Memo is Typed for a list that is read again after each change: it decodes only the objects that were not in the last one.
// The zero value is ready for use. Its callers share the objects, and must not change them.
type Memo[T any, P interface {
	*T
	apiruntime.Object
}] struct {
	mu   sync.Mutex
	last map[uint64]P // by resourceVersion
}

// Typed decodes objects into their Kubernetes type.
func (m *Memo[T, P]) Typed(objects []cache.Object) ([]P, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	all, next := make([]P, len(objects)), make(map[uint64]P, len(objects))
	for i, o := range objects {
		if all[i] = m.last[o.RV]; all[i] == nil {
			one, err := Typed[T, P](objects[i : i+1])
			if err != nil {
				return nil, err
			}
			all[i] = one[0]
		}
		next[o.RV] = all[i]
	}
	m.last = next
	return all, nil
}

// One decodes an object unless the last Typed has, and returns nil for nil. Do not change what it returns.
func (m *Memo[T, P]) One(o *cache.Object) (P, error) {
	if o == nil {
		return nil, nil
	}
	m.mu.Lock()
	known := m.last[o.RV]
	m.mu.Unlock()
	if known != nil {
		return known, nil
	}
	one, err := Typed[T, P]([]cache.Object{*o})
	if err != nil {
		return nil, err
	}
	return one[0], nil
}
