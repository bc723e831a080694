package cache

import (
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

// backlog keeps the newest changes of one resource, oldest first.
type backlog struct {
	changes []Change
	lost    uint64 // resourceVersion of the newest change that is no longer kept
}

func (b *backlog) add(c Change) {
	if len(b.changes) == HistoryMax {
		b.forget(1)
	}
	b.changes = append(b.changes, c)
}

// forget drops the n oldest changes, at least one.
func (b *backlog) forget(n int) {
	b.lost = b.changes[n-1].Object.RV
	clear(b.changes[:n])
	b.changes = b.changes[n:]
}

// trim drops the oldest of the changes up to a resourceVersion, until the rest of those fit in historyBytesMax.
// A change's own state does not count: it is the present one, or the next change's former one.
func (b *backlog) trim(upTo uint64) {
	held := 0
	for i, change := range slices.Backward(b.changes) {
		if change.Object.RV > upTo || change.Prev == nil {
			continue
		}
		if held += SizeOf(change.Prev.Source); held > historyBytesMax {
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
	for _, change := range b.changes {
		if change.Object.RV > from && (namespace == "" || namespace == change.Object.Namespace) {
			since = append(since, change)
		}
	}
	return since, nil
}
