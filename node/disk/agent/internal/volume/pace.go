package volume

import (
	"errors"
	"reflect"
	"slices"
	"time"

	"holon/node/disk"
	"holon/node/disk/agent/internal/stream"
	"holon/node/disk/mirror"
)

const (
	retryFirst = 500 * time.Millisecond
	retryMax   = 15 * time.Second
	// figuresEvery is how often a state is reported in which only lags and percentages have changed.
	figuresEvery = time.Second
)

// attempts are those at something that has failed, with longer and longer pauses.
type attempts struct {
	problem string
	pause   time.Duration
	next    mirror.Instant
}

func (a *attempts) due() bool { return stream.Now() >= a.next }

// try reports whether it was time to, and that has worked.
func (a *attempts) try(do func() error) bool {
	if !a.due() {
		return false
	}
	err := do()
	a.note(err)
	return err == nil
}

func (a *attempts) note(err error) {
	if err == nil || errors.Is(err, mirror.ErrFull) { // that passes by itself
		*a = attempts{}
		return
	}
	a.problem, a.pause = err.Error(), min(max(2*a.pause, retryFirst), retryMax)
	a.next = stream.Now() + a.pause
}

// reports remembers the last state that was told.
type reports struct {
	last disk.State
	at   mirror.Instant
}

func (r *reports) due(s disk.State, now mirror.Instant) bool {
	if reflect.DeepEqual(s, r.last) || now < r.at+figuresEvery && reflect.DeepEqual(withoutFigures(s), withoutFigures(r.last)) {
		return false
	}
	r.last, r.at = s, now
	return true
}

// withoutFigures keeps whether a copy of an unmounted volume lags, since a move waits for that.
func withoutFigures(s disk.State) disk.State {
	s.Copies = slices.Clone(s.Copies)
	for i := range s.Copies {
		c := &s.Copies[i]
		if c.Percent, c.Lag = 0, min(c.Lag, 1); s.Mount != disk.Unmounted {
			c.Lag = 0
		}
	}
	return s
}
