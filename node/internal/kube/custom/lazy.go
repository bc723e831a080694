package custom

import (
	"sync"
	"time"
)

// idleFor is how long something compiled is kept after its last use. All of a well-stocked cluster's schemas would take 150 MB.
const idleFor = 10 * time.Minute

// lazy is a value that is made when it is needed, and forgotten when it is not.
type lazy[T any] struct {
	mu     sync.Mutex
	value  *T
	forget *time.Timer
}

func (l *lazy[T]) get(compile func() (*T, error)) (_ *T, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.value == nil {
		if l.value, err = compile(); err != nil {
			return nil, err
		}
	}
	if l.forget == nil {
		l.forget = time.AfterFunc(idleFor, func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.value = nil
		})
	}
	l.forget.Reset(idleFor)
	return l.value, nil
}
