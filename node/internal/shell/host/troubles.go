package host

import (
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core"
)

// SetTroubles replaces what one source says is wrong on this node, the worst first. The node's status carries that to all
// others. It sets each Since, and does nothing if the list is the same as before.
func (m *Monitor) SetTroubles(source string, list []state.Trouble) {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := m.troubles[source]
	var next []state.Trouble
	for _, t := range list[:min(len(list), state.TroublesMax)] {
		t.Since = time.Now().Unix()
		if i := slices.IndexFunc(before, func(o state.Trouble) bool { return o.Reason == t.Reason && o.About == t.About }); i >= 0 {
			t.Since = before[i].Since
		}
		next = append(next, t.Abridged())
	}
	if slices.Equal(before, next) {
		return
	}
	if m.troubles == nil {
		m.troubles = map[string][]state.Trouble{}
	}
	m.troubles[source] = next
	m.current.Troubles = inTurns(m.troubles)
	m.Poke()
}

// noteSpace warns of a disk before there is pressure, and of the disk with the volumes, which causes none.
func (m *Monitor) noteSpace(spare core.Spare) {
	m.mu.Lock()
	warned := len(m.troubles["space"]) > 0
	m.mu.Unlock()
	tight := func(g core.Gauge) bool {
		if warned { // so that the warning does not come and go with each file
			g.Free -= g.Free / 5
		}
		return g.Tight()
	}
	var list []state.Trouble
	switch {
	case tight(spare.Volumes):
		list = []state.Trouble{{Reason: "DiskNearlyFull", Text: "The disk with its volumes is down to about 2Gi and 10%, or less"}}
	case slices.ContainsFunc(spare.Disks, tight):
		list = []state.Trouble{{Reason: "DiskNearlyFull", Text: "The disk with its data directory or its images is down to about 2Gi and 10%, or less"}}
	}
	m.SetTroubles("space", list)
}

// inTurns takes one trouble of each source in turn, so that a source with many cannot hide the others.
func inTurns(bySource map[string][]state.Trouble) (all []state.Trouble) {
	sources := slices.Sorted(maps.Keys(bySource))
	for i := range state.TroublesMax {
		for _, source := range sources {
			if list := bySource[source]; i < len(list) && len(all) < state.TroublesMax {
				all = append(all, list[i])
			}
		}
	}
	return all
}
