package cache

import (
	"cmp"
	"fmt"
	"slices"
)

const (
	// HistoryMax is how many past changes are kept per resource for watchers that resume.
	HistoryMax = 2000
	// historyBytesMax bounds the former states that a resource's old changes hold on to. By count alone, rewriting one
	// large ConfigMap would take hundreds of megabytes for good.
	historyBytesMax = 16 << 20
)

// step is a Change as it is kept. The state that one step leaves is the very Object that the next finds.
type step struct {
	rv      uint64
	was, is *Object // nil before an addition and after a deletion
}

func (s step) change() Change {
	switch {
	case s.was == nil:
		return Change{Type: Added, Object: *s.is}
	case s.is == nil:
		gone := *s.was
		gone.RV = s.rv
		return Change{Type: Deleted, Object: gone, Prev: s.was}
	}
	return Change{Type: Modified, Object: *s.is, Prev: s.was}
}

func (s step) key() Key { return cmp.Or(s.is, s.was).Key }

// backlog keeps the newest changes of one resource, oldest first.
type backlog struct {
	changes []step
	lost    uint64 // resourceVersion of the newest change that is no longer kept
}

func (b *backlog) add(s step) {
	if len(b.changes) == HistoryMax {
		b.forget(1)
	}
	b.changes = append(b.changes, s)
}

// forget drops the n oldest changes, at least one.
func (b *backlog) forget(n int) {
	b.lost = b.changes[n-1].rv
	clear(b.changes[:n])
	b.changes = b.changes[n:]
}

// trim drops the oldest of the changes up to a resourceVersion, until the rest of those fit in historyBytesMax.
// A change's own state does not count: it is the present one, or the next change's former one.
func (b *backlog) trim(upTo uint64) {
	held := 0
	for i, s := range slices.Backward(b.changes) {
		if s.rv > upTo || s.was == nil {
			continue
		}
		if held += SizeOf(s.was.Source); held > historyBytesMax {
			b.forget(i + 1)
			return
		}
	}
}

// Sized is a Source that knows how many bytes it keeps alive.
type Sized interface {
	Source
	Size() int
}

// SizeOf is 0 for a Source that is not Sized.
func SizeOf(s Source) int {
	if sized, ok := s.(Sized); ok {
		return sized.Size()
	}
	return 0
}

func (c *Cache) history(resource, namespace string, from uint64) (since []Change, _ error) {
	if !c.issued(from) {
		return nil, fmt.Errorf("%w: %d was not issued by this process", ErrGone, from)
	}
	b := c.backlogs[resource]
	if b == nil {
		return nil, nil
	}
	if from < b.lost {
		return nil, fmt.Errorf("%w: %d is older than the last %d changes", ErrGone, from, len(b.changes))
	}
	for _, s := range b.changes {
		if s.rv > from && (namespace == "" || namespace == s.key().Namespace) {
			since = append(since, s.change())
		}
	}
	return since, nil
}
