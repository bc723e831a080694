// Package problems derives the one list of what is wrong in the cluster from a node's view and cache. It does no I/O and
// reads no clock.
package problems

import (
	"cmp"
	"slices"
	"time"

	"holon/node/api/cache"
	"holon/node/api/view"
	"holon/node/core"
)

// sources are all that find problems. Each runs whenever somebody reads the list and something has changed, so it must be cheap.
var sources = []func(*Input) []view.Problem{
	nodes,
}

// Input is what problems are derived from.
type Input struct {
	Now   time.Time
	Node  string // this one
	View  *core.View
	Cache *cache.State

	again time.Time
}

// Reached reports whether a time has come. If it has not, the list is derived again then.
func (in *Input) Reached(t time.Time) bool {
	if !in.Now.Before(t) {
		return true
	}
	if in.again.IsZero() || t.Before(in.again) {
		in.again = t
	}
	return false
}

// Finder derives the list, and remembers what it needs from one time to the next. The zero value is ready.
type Finder struct {
	since map[string]time.Time // by ID
}

// Find lists the problems, the worst first. Unless again is zero, the list may be different then although nothing has changed.
func (f *Finder) Find(in Input) (list []view.Problem, again time.Time) {
	list = []view.Problem{}
	for _, source := range sources {
		list = append(list, source(&in)...)
	}
	since := make(map[string]time.Time, len(list))
	for i := range list {
		p := &list[i]
		p.Since = cmp.Or(f.since[p.ID], p.Since, in.Now).UTC().Truncate(time.Second)
		since[p.ID] = p.Since
	}
	f.since = since
	slices.SortFunc(list, func(a, b view.Problem) int {
		return cmp.Or(b.Severity.Rank()-a.Severity.Rank(), cmp.Compare(a.ID, b.ID))
	})
	return list, in.again
}
