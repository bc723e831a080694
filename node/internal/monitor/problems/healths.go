package problems

import (
	"cmp"
	"sync"
	"time"

	"holon/crdt/state"
	"holon/node/core"
)

// Healths remembers since when each replicated volume has been degraded, or unusable. The list is derived only when somebody asks,
// and the first to ask must not be told that all is well because it has not lasted yet. The zero value is ready.
type Healths struct {
	mu    sync.Mutex
	since map[ailment]time.Time
}

type ailment struct {
	claim  state.Key
	usable bool
}

func ailmentOf(v *core.ReplicatedVolume) ailment {
	return ailment{v.Claim, v.Health == core.VolumeDegraded}
}

// Note takes every new view.
func (h *Healths) Note(now time.Time, view *core.View) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var since map[ailment]time.Time
	for i := range view.Replicated {
		if v := &view.Replicated[i]; v.Health != core.VolumeHealthy {
			if since == nil {
				since = map[ailment]time.Time{}
			}
			since[ailmentOf(v)] = cmp.Or(h.since[ailmentOf(v)], now)
		}
	}
	h.since = since
}

// of is zero for a volume of a view that has not been noted yet.
func (h *Healths) of(v *core.ReplicatedVolume) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.since[ailmentOf(v)]
}
