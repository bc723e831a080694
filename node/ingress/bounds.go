package ingress

import (
	"cmp"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// capacity is what all clients of a node may hold together. Nobody is turned away while there is room, so a busy
// office behind one address is served. Once there is none, whoever holds the most makes room for the others.
type capacity struct {
	waiting     int // connections without a request: new ones, and those between two requests
	waitingEach int // of them, of one client that is not a trusted proxy
	headerBytes int // of headers that are still coming
	requests    int // under way, WebSockets with them
}

var nodeCapacity = capacity{waiting: 4096, waitingEach: 1024, headerBytes: 4 << 20, requests: 8192}

const (
	headerFree = 4 << 10 // bytes of a header that are not counted: each connection has a buffer of that size anyway
	headerUnit = 8 << 10 // a request counts once more for each of these in its header
	lineCost   = 64      // bytes that net/http needs for a line of a header, besides its text
	greedyPart = 64      // a client with less than this part of a bound is not singled out
	warnEvery  = time.Minute
)

// A seat is something that a connection holds.
type seat struct {
	conn   *clientConn
	weight int          // 0: it is not taken
	active atomic.Int64 // when it was last in use, in Unix nanoseconds

	// Of a request.
	client  netip.Prefix
	service [2]string
}

func (s *seat) touch() { s.active.Store(time.Now().UnixNano()) }

// idlest is the seat that has not been in use for the longest time; nil: there is none.
func idlest(seats ...*seat) *seat {
	if len(seats) == 0 {
		return nil
	}
	return slices.MinFunc(seats, func(a, b *seat) int { return cmp.Compare(a.active.Load(), b.active.Load()) })
}

// A ledger knows who holds which seats.
type ledger[K comparable] struct {
	used int
	of   map[K]account
}

type account struct {
	used  int
	seats []*seat
}

func (l *ledger[K]) add(holder K, s *seat) {
	if l.of == nil {
		l.of = map[K]account{}
	}
	a := l.of[holder]
	l.of[holder], l.used = account{a.used + s.weight, append(a.seats, s)}, l.used+s.weight
}

func (l *ledger[K]) remove(holder K, s *seat) {
	a := l.of[holder]
	i := slices.Index(a.seats, s)
	if i < 0 {
		return
	}
	if l.used -= s.weight; len(a.seats) == 1 {
		delete(l.of, holder)
	} else {
		l.of[holder] = account{a.used - s.weight, slices.Delete(a.seats, i, i+1)}
	}
}

func (l *ledger[K]) largest() (holder K, most account) {
	for k, a := range l.of {
		if a.used > most.used {
			holder, most = k, a
		}
	}
	return holder, most
}

// spare is the seat to give up: the idlest of a greedy holder, or else the idlest of all.
func (l *ledger[K]) spare() (s *seat) {
	if _, most := l.largest(); most.used > l.used/greedyPart {
		return idlest(most.seats...)
	}
	for _, a := range l.of {
		s = idlest(cmp.Or(s, a.seats[0]), idlest(a.seats...))
	}
	return s
}

// bounds keeps clients within a capacity.
type bounds struct {
	max capacity
	log *slog.Logger

	mu               sync.Mutex
	waiting, headers ledger[netip.Prefix]
	clients          ledger[netip.Prefix] // requests
	services         ledger[[2]string]    // the same requests
	evicted          []*clientConn        // to be closed once the mutex is free
	warned           time.Time
}

// unlock closes the connections that have had to make room.
func (b *bounds) unlock() {
	evicted := b.evicted
	warn := evicted != nil && time.Since(b.warned) >= warnEvery
	if b.evicted = nil; warn {
		b.warned = time.Now()
	}
	b.mu.Unlock()
	for _, c := range evicted {
		c.evict()
	}
	if warn {
		b.log.Warn("the Ingress is at a limit and closes the idlest connections of whoever has the most", "client", evicted[0].client)
	}
}

func (b *bounds) evict(c *clientConn) {
	b.release(c)
	b.evicted = append(b.evicted, c)
}

func (b *bounds) release(c *clientConn) {
	c.closed = true
	b.waiting.remove(c.client, &c.waiting)
	b.headers.remove(c.client, &c.header)
}

// forget is for a connection that has ended.
func (b *bounds) forget(c *clientConn) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.release(c)
}

// wait admits a new connection.
func (b *bounds) wait(c *clientConn) {
	b.mu.Lock()
	defer b.unlock()
	c.waiting.conn, c.waiting.weight, c.header.conn = c, 1, c
	b.seatWaiting(c)
}

func (b *bounds) seatWaiting(c *clientConn) {
	if own := b.waiting.of[c.client]; own.used >= b.max.waitingEach && !c.proxy {
		b.evict(idlest(own.seats...).conn)
	} else if b.waiting.used >= b.max.waiting {
		b.evict(b.waiting.spare().conn)
	}
	c.waiting.touch()
	b.waiting.add(c.client, &c.waiting)
}

// chargeHeader sets how many bytes a connection holds for a header that is still coming.
func (b *bounds) chargeHeader(c *clientConn, bytes int) {
	b.mu.Lock()
	defer b.unlock()
	if b.headers.remove(c.client, &c.header); c.header.weight == 0 {
		c.header.touch() // only now: a header does not get younger by trickling in
	}
	if c.header.weight = bytes; bytes > 0 && !c.closed {
		b.headers.add(c.client, &c.header)
	}
	for b.headers.used > b.max.headerBytes {
		b.evict(b.headers.spare().conn)
	}
}

// admit seats a request; false: its client and its Service have their share of a full node.
func (b *bounds) admit(s *seat) bool {
	b.mu.Lock()
	defer b.unlock()
	for b.clients.used+s.weight > b.max.requests {
		other := b.displaced(s)
		if other == nil {
			return false
		}
		b.unseat(other)
		b.evict(other.conn)
	}
	s.touch()
	b.clients.add(s.client, s)
	b.services.add(s.service, s)
	if s.conn.requests++; s.conn.requests == 1 {
		b.waiting.remove(s.conn.client, &s.conn.waiting)
	}
	return true
}

// displaced is the request that has to make room for a new one; nil: none has less right to it.
func (b *bounds) displaced(s *seat) *seat {
	client, ofClient := b.clients.largest()
	service, ofService := b.services.largest()
	greedy := ofClient.used > b.max.requests/greedyPart
	switch {
	case greedy && ofClient.used > b.clients.of[s.client].used+s.weight:
		return idlest(ofClient.seats...)
	case ofService.used <= b.services.of[s.service].used+s.weight:
		return nil
	case greedy && client == s.client: // it may stand for many, and can only trade one of its own requests for this one
		return idlest(slices.DeleteFunc(slices.Clone(ofClient.seats), func(o *seat) bool { return o.service != service })...)
	}
	return idlest(ofService.seats...)
}

func (b *bounds) unseat(s *seat) {
	b.clients.remove(s.client, s)
	b.services.remove(s.service, s)
}

// leave ends a request that was admitted.
func (b *bounds) leave(s *seat) {
	b.mu.Lock()
	defer b.unlock()
	b.unseat(s)
	if s.conn.requests--; s.conn.requests == 0 && !s.conn.closed {
		b.seatWaiting(s.conn)
	}
}
