package custom

import (
	"context"
	"fmt"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
	"holon/node/api/kinds"
)

// mergedMax bounds the objects that wait for their check. Those beyond it go without one; their next write is validated anyway.
const mergedMax = 4096

// Merged checks the objects to which both sides of a split have written. Each edit was valid, but together they may lack a required
// field or have too many items. Such an object is served as it is, and an Event says so.
type Merged struct {
	cache *cache.Cache
	warn  func(about state.Key, reason, message string)
	keys  chan state.Key
}

// NewMerged checks nothing before Run.
func NewMerged(c *cache.Cache, warn func(about state.Key, reason, message string)) *Merged {
	return &Merged{c, warn, make(chan state.Key, mergedMax)}
}

// Note takes an object that the cache shows as merged. It never waits.
func (m *Merged) Note(key state.Key) {
	select {
	case m.keys <- key:
	default:
	}
}

// Run checks one at a time until ctx ends.
func (m *Merged) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case key := <-m.keys:
			if err := m.check(ctx, key); err != nil && ctx.Err() == nil {
				message := fmt.Sprintf("edits from two sides of a partition are invalid together; edit it to mend that: %v", err)
				m.warn(key, "MergedInvalid", message)
			}
		}
	}
}

func (m *Merged) check(ctx context.Context, key state.Key) error {
	resource, namespace, name := key.Split()
	now := m.cache.Now()
	k, o := kinds.In(now).Named(resource), now.Find(cache.Key{Resource: resource, Namespace: namespace, Name: name})
	if k == nil || o == nil || Of(k) == nil {
		return nil
	}
	value, own, err := Of(k).of.unwrap(o.Value())
	if own == nil {
		return err
	}
	return valid.First(own.Validate(ctx, value, nil)).ToAggregate()
}
