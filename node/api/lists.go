package api

import (
	"context"
	"errors"
	goruntime "runtime"
	"slices"
	"sync"
	"syscall"
	"time"

	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/internal/kube/route"
)

const (
	// smallMax is how many objects a small list looks at: a page of kubectl's.
	smallMax = 500
	// seatsPerCore is how many large lists are answered side by side: more take so long, each
	// of them, that their time is over before they are.
	seatsPerCore = 16
	// turnWait is how long a list waits until it is begun with.
	turnWait = 2 * time.Second
	// partsKept is how many parts of a list are there for those who are slower than the
	// first. Who is slower still has his made anew.
	partsKept = 2
	// memoryShare is the part of this machine's memory that answers under way may hold: 1 in
	// memoryShare, but no more than heldMax.
	memoryShare = 8
	heldMax     = 1 << 30
)

// wish is all that a list depends on besides the state of the node.
type wish struct {
	kind           *kinds.Kind
	namespace      string
	labels, fields string
	at             uint64
	after          cache.Place
	limit          int
	form           form
}

// lists bounds how many lists are worked on at once by the cores, and when new ones are
// begun by the memory that answers hold: a hundred that are encoded side by side leave the
// node no processor for anything else, and the others take it for dead.
//
// Who waits for the same list gets it together. It is begun with after the last of them has
// come, so nobody gets a state that is older than his request.
type lists struct {
	turns    chan struct{} // who works has put something in
	room     int
	patience time.Duration

	mu      sync.Mutex
	waiting map[wish]*collection // not begun with
	held    int                  // bytes of parts
}

// newLists leaves half of the cores to others.
func newLists() *lists {
	return &lists{
		turns: make(chan struct{}, max(goruntime.GOMAXPROCS(0)/2, 1)), room: memoryRoom(), patience: turnWait,
		waiting: map[wish]*collection{},
	}
}

// seatsMax leaves short requests to who has taken all of his seats.
func seatsMax() int { return min(seatsPerCore*goruntime.GOMAXPROCS(0), shortRequestsMax/shareMax) }

func memoryRoom() int {
	var machine syscall.Sysinfo_t
	if syscall.Sysinfo(&machine) != nil {
		return heldMax
	}
	return int(min(bytesOf(machine.Totalram, machine.Unit)/memoryShare, heldMax))
}

// bytesOf takes a count of units, whose type is another one on each architecture.
func bytesOf[T uint32 | uint64](units T, unit uint32) uint64 { return uint64(units) * uint64(unit) }

// collection is a list that some are waiting for, or being sent.
type collection struct {
	lists *lists
	begun chan struct{}
	// Set when it has been begun with.
	listing *listing
	err     error

	// Guarded by lists.mu.
	readers int
	parts   []*part // the newest last
}

// part is made once, by whoever needs it first.
type part struct {
	from int
	made sync.Once
	data []byte
	next int
	err  error
	held int // bytes; guarded by lists.mu
}

// errUnmade is what the others get if whoever made it for them met a bug.
var errUnmade = errors.New("this list could not be encoded: see this node's log")

// get waits until a list has been begun with. Who gets one has to leave it.
func (l *lists) get(ctx context.Context, w wish, read func() (*listing, error)) (*collection, error) {
	c := l.join(w)
	patience := time.NewTimer(l.patience)
	defer patience.Stop()
	var err error
	select {
	case <-c.begun:
		err = c.err
	case l.turns <- struct{}{}:
		l.begin(w, c, read)
		<-c.begun // by another, if he was faster
		err = c.err
	case <-patience.C:
		err = route.TooMany("this node is working on as many lists as it has processors for: try again in a moment, or ask for pages (limit)")
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		l.leave(w, c)
		return nil, err
	}
	return c, nil
}

func (l *lists) join(w wish) *collection {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.waiting[w]
	if c == nil {
		c = &collection{lists: l, begun: make(chan struct{}), err: errUnmade}
		l.waiting[w] = c
	}
	c.readers++
	return c
}

// begin uses the caller's turn, and ends it: it reads the list and makes its first part,
// unless another does.
func (l *lists) begin(w wish, c *collection, read func() (*listing, error)) {
	defer l.endTurn()
	l.mu.Lock()
	mine, held := l.waiting[w] == c, l.held
	if mine {
		delete(l.waiting, w)
	}
	l.mu.Unlock()
	if !mine {
		return
	}
	defer close(c.begun)
	if held >= l.room {
		c.err = route.TooMany("this node holds %d MB of lists that clients are still reading: try again in a moment, or ask for pages (limit)", held>>20)
		return
	}
	if c.listing, c.err = read(); c.err != nil {
		return
	}
	first := c.at(0)
	first.made.Do(func() { c.make(first) })
	c.err = first.err
}

// turn has something done that is as much work as a part of a list.
func (l *lists) turn(ctx context.Context, work func()) error {
	select {
	case l.turns <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer l.endTurn()
	work()
	return nil
}

func (l *lists) endTurn() { <-l.turns }

// leave forgets what a list holds when nobody reads it any more.
func (l *lists) leave(w wish, c *collection) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.readers--; c.readers > 0 {
		return
	}
	if l.waiting[w] == c {
		delete(l.waiting, w)
	}
	for _, p := range c.parts {
		l.held -= p.held
	}
	c.parts = nil
}

// part is listing.part, made once for all who are about as fast.
func (c *collection) part(from int) (data []byte, next int, err error) {
	p := c.at(from)
	p.made.Do(func() {
		c.lists.turns <- struct{}{}
		defer c.lists.endTurn()
		c.make(p)
	})
	return p.data, p.next, p.err
}

// at finds the place of a part, or makes one in that of the oldest.
func (c *collection) at(from int) *part {
	c.lists.mu.Lock()
	defer c.lists.mu.Unlock()
	if i := slices.IndexFunc(c.parts, func(p *part) bool { return p.from == from }); i >= 0 {
		return c.parts[i]
	}
	if len(c.parts) == partsKept {
		c.lists.held -= c.parts[0].held
		c.parts = slices.Delete(c.parts, 0, 1)
	}
	p := &part{from: from, err: errUnmade}
	c.parts = append(c.parts, p)
	return p
}

func (c *collection) make(p *part) {
	p.data, p.next, p.err = c.listing.part(p.from)
	c.lists.mu.Lock()
	defer c.lists.mu.Unlock()
	if slices.Contains(c.parts, p) {
		p.held = len(p.data)
		c.lists.held += p.held
	}
}
