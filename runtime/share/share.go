// Package share bounds a table of connections so that neither one client nor one Service can shut the others out.
//
// While there is room, anybody may use it. When there is none, a newcomer takes the seat of whoever has the most: of the Service
// with the most seats, the client with the most, and of its seats one that has been idle for long.
package share

import (
	"container/list"
	"sync"
	"sync/atomic"
	"time"
)

// looksMax is how many seats are compared for one eviction. They move to the end of their queue, so the next one sees others.
const looksMax = 16

// A Table has seats for the clients C of Services S. It may be used by many at once.
type Table[S, C comparable] struct {
	Max, PerService int

	mu       sync.Mutex
	taken    int
	services map[S]*service[C]
}

// A Guest is who has a seat.
type Guest struct {
	// Idle is how long nothing has moved. It must not block.
	Idle func() time.Duration
	// Patience is how long it may be idle before it has to make room for somebody who has as many seats already.
	Patience time.Duration
	// Evict ends it, and must not block. Its seat has been given away by then.
	Evict func()
}

type service[C comparable] struct {
	taken   int
	clients map[C]*list.List // of *seat
}

type seat struct {
	Guest
	place *list.Element // nil: it was given up
	free  func()
}

// Take gives a guest a seat until leave is called. It returns nil if the table is full of guests that are busy and have
// no more than their share. crowded is whether it was full.
func (t *Table[S, C]) Take(s S, c C, g Guest) (leave func(), crowded bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if own := t.services[s]; t.taken >= t.Max || own != nil && own.taken >= t.PerService {
		victim := t.victim(own, c)
		if crowded = true; victim == nil {
			return nil, crowded
		}
		victim.free()
		victim.Evict()
	}
	taken := t.seat(s, c, g)
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		taken.free()
	}, crowded
}

// Len is how many seats are taken.
func (t *Table[S, C]) Len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.taken
}

func (t *Table[S, C]) seat(s S, c C, g Guest) *seat {
	if t.services == nil {
		t.services = map[S]*service[C]{}
	}
	if t.services[s] == nil {
		t.services[s] = &service[C]{clients: map[C]*list.List{}}
	}
	of := t.services[s]
	if of.clients[c] == nil {
		of.clients[c] = list.New()
	}
	queue, taken := of.clients[c], &seat{Guest: g}
	taken.place = queue.PushBack(taken)
	t.taken, of.taken = t.taken+1, of.taken+1
	taken.free = func() {
		if taken.place == nil {
			return
		}
		queue.Remove(taken.place)
		taken.place = nil
		if queue.Len() == 0 {
			delete(of.clients, c)
		}
		if t.taken, of.taken = t.taken-1, of.taken-1; of.taken == 0 {
			delete(t.services, s)
		}
	}
	return taken
}

// victim is who makes room for a client of a Service, which is nil if it has no seats.
func (t *Table[S, C]) victim(own *service[C], c C) *seat {
	has, from := 0, own
	if own != nil {
		has = own.taken
	}
	if has < t.PerService {
		for _, s := range t.services {
			if from == nil || s.taken > from.taken {
				from = s
			}
		}
	}
	idlest, idle, most := from.idlest()
	if from == own || from.taken <= has+1 {
		if has = 0; own != nil && own.clients[c] != nil {
			has = own.clients[c].Len()
		}
		if most <= has+1 && idle < idlest.Patience {
			return nil
		}
	}
	return idlest
}

// idlest looks among the seats of the clients that have the most.
func (s *service[C]) idlest() (found *seat, idle time.Duration, most int) {
	for _, queue := range s.clients {
		most = max(most, queue.Len())
	}
	looks := looksMax
	for _, queue := range s.clients {
		if queue.Len() < most {
			continue
		}
		for range min(looks, most) {
			one := queue.Front().Value.(*seat)
			queue.MoveToBack(one.place)
			if d := one.Idle(); found == nil || d > idle {
				found, idle = one, d
			}
		}
		if looks -= most; looks <= 0 {
			break
		}
	}
	return found, idle, most
}

// A Clock knows when something has moved last. The zero value has been idle for as long as this process runs.
type Clock struct{ last atomic.Int64 }

var began = time.Now()

// Touch notes that something has moved.
func (c *Clock) Touch() { c.last.Store(int64(time.Since(began))) }

// Idle is for a Guest.
func (c *Clock) Idle() time.Duration { return max(time.Since(began)-time.Duration(c.last.Load()), 0) }
