package image

import (
	"slices"
	"sync"
	"time"
)

// waits are the calls of an image that are in the kernel.
type waits struct {
	mu    sync.Mutex
	began []time.Time // the oldest first
}

func (w *waits) begin() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.began = append(w.began, time.Now())
	return w.began[len(w.began)-1]
}

func (w *waits) end(began time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	at := slices.IndexFunc(w.began, began.Equal)
	w.began = slices.Delete(w.began, at, at+1)
}

// Waited is how long the oldest read, write or sync has been waiting for the disk; 0 if none is.
func (m *Image) Waited() time.Duration {
	m.waits.mu.Lock()
	defer m.waits.mu.Unlock()
	if len(m.waits.began) == 0 {
		return 0
	}
	return time.Since(m.waits.began[0])
}
