package cache

import (
	"fmt"
	"iter"
)

// HistoryMax is how many past changes are kept per resource for watchers that resume.
const HistoryMax = 2000

// ring keeps the newest changes of one resource, oldest first from head on.
type ring struct {
	changes []Change
	head    int
	lost    uint64 // resourceVersion of the newest change that is no longer kept
}

func (r *ring) add(c Change) {
	if len(r.changes) < HistoryMax {
		r.changes = append(r.changes, c)
		return
	}
	r.lost = r.changes[r.head].Object.RV
	r.changes[r.head] = c
	r.head = (r.head + 1) % HistoryMax
}

// all yields the changes in place, oldest first.
func (r *ring) all() iter.Seq[*Change] {
	return func(yield func(*Change) bool) {
		for i := range r.changes {
			if !yield(&r.changes[(r.head+i)%len(r.changes)]) {
				return
			}
		}
	}
}

func (c *Cache) history(resource, namespace string, from uint64) (since []Change, _ error) {
	if !c.issued(from) {
		return nil, fmt.Errorf("%w: %d was not issued by this process", ErrGone, from)
	}
	r := c.rings[resource]
	if r == nil {
		return nil, nil
	}
	if from < r.lost {
		return nil, fmt.Errorf("%w: %d is older than the last %d changes", ErrGone, from, HistoryMax)
	}
	for change := range r.all() {
		if change.Object.RV > from && (namespace == "" || namespace == change.Object.Namespace) {
			since = append(since, *change)
		}
	}
	return since, nil
}
