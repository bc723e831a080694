// Package problemstest lets the simulator, which has cores but no shells, see a node's list of problems.
package problemstest

import (
	"log/slog"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/internal/monitor/problems"
	"holon/node/internal/shell/projection"
)

// Lasting lists the problems that a node would have if nothing changed for so long that all patience ran out. derived and
// explained are the latest of what its core has published.
func Lasting(name string, c *core.Core, derived []core.Derived, explained map[state.Key]core.Explanation) (list []view.Problem) {
	shown := cache.New(1, 1, func(uint64) error { return nil })
	projection.New(shown, slog.New(slog.DiscardHandler), func(*state.Kind, core.Change) {}).Apply(slices.Collect(c.Snapshot()), derived)
	began := time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC) // after the wrongest clock
	in := problems.Input{
		Now: began, Node: name, View: c.View(), Cache: shown.Now(), Healths: &problems.Healths{},
		Why:        func(workload state.Key) []core.SlotExplanation { return explained[workload].Slots },
		StateSince: func(string) time.Time { return began },
	}
	in.Healths.Note(began, in.View)
	var finder problems.Finder
	for range 3 { // some waits begin only when another has ended
		list, _ = finder.Find(in)
		in.Now = in.Now.Add(time.Hour)
	}
	return list
}
