package quorum

import (
	"maps"
	"slices"
	"time"
)

// Lease is what this node knows of a lease that it has asked for.
type Lease struct {
	Fence uint64  // 0: it is not held
	Until Instant // when whatever runs under it has to have ended (R8)
	Term  time.Duration
	// Over: it has run out, another node has it, or Admit has refused it. Only Release and Abandon end that.
	Over bool
	// Obstacle says why it is not held.
	Obstacle Obstacle
}

// Held reports whether something may run under the lease, until Until.
func (l Lease) Held() bool { return l.Fence != 0 && !l.Over }

// Obstacle is what a voter said last. If it is zero, too few have answered.
type Obstacle struct {
	Holder  ID   // the lease of that node still runs
	Calm    bool // there was a recovery (R10)
	Full    bool // see ErrFull
	Refused bool // by Admit
}

// Admit judges the data of a register that is free, and says what it is to be under the new lease.
type Admit func(data []byte) (next []byte, ok bool)

// lease is one that this node holds or wants.
type lease struct {
	Lease
	name   string
	want   time.Duration    // the term
	ballot ballot           // of the value that it was granted by; zero: not known
	heard  map[Seat]Instant // when the newest renewal was sent that each voter has confirmed
	doubt  bool             // a voter has refused one
	round  *round
	again  Instant // when the next one is due
}

// A lease is renewed after a third of its term. The first tries are at most renewPause apart.
const renewPause = 500 * time.Millisecond

// Lease says how a lease stands; the zero value if it was not asked for.
func (m *Machine) Lease(name string) Lease {
	if l := m.leases[name]; l != nil {
		return l.Lease
	}
	return Lease{}
}

// Hold asks for a lease until it is granted, and then renews it. Nothing may still run here under an earlier lease on the
// name, since this node does not wait for its own. admit may be nil. For a lease that is known already it only sets the term.
func (m *Machine) Hold(now Instant, name string, term time.Duration, admit Admit) {
	m.now = max(m.now, now)
	l := m.leases[name]
	switch {
	case l == nil:
		l = &lease{name: name, want: term, heard: map[Seat]Instant{}}
		m.leases[name] = l
		m.acquire(l, admit)
	case l.want != term:
		l.want, l.again = term, m.now
		m.tickLease(l, false)
	}
	m.drain()
}

// Resume takes over a lease that this node held before it started.
func (m *Machine) Resume(name string, had Lease) {
	m.leases[name] = &lease{Lease: had, name: name, want: had.Term, heard: map[Seat]Instant{}}
	m.wake(m.now)
}

// Release gives a lease back, so that others need not wait for its end. Nothing may run under it any more.
func (m *Machine) Release(now Instant, name string) {
	m.now = max(m.now, now)
	l := m.leases[name]
	if m.Abandon(name); l == nil || l.Fence == 0 && (l.round == nil || l.round.sent == nil) {
		return
	}
	m.enqueue(&round{name: name, deadline: m.now + l.want, done: func(Value, error) {}, change: func(v Value, _ *Value) Value {
		if v.Holder == m.opts.Self.Node {
			v.Holder, v.Term = "", 0
		}
		return v
	}})
	m.drain()
}

// Abandon stops renewing a lease, or asking for it. Others wait for its end.
func (m *Machine) Abandon(name string) {
	if l := m.leases[name]; l != nil && l.round != nil {
		m.cancel(l.round)
		m.drain()
	}
	delete(m.leases, name)
}

func (m *Machine) acquire(l *lease, admit Admit) {
	self, admitted := m.opts.Self.Node, false
	l.round = &round{name: l.name, leasing: true}
	l.round.change = func(v Value, sent *Value) Value {
		if admitted = sent != nil && sent.Holder == self && sent.equal(v); admitted {
			return v
		}
		next := Value{self, max(v.Fence, uint64(m.config.Era.Generation)<<32) + 1, l.want, v.Data}
		if admitted = admit == nil; !admitted {
			next.Data, admitted = admit(v.Data)
		}
		if !admitted {
			return Value{Fence: v.Fence, Data: v.Data}
		}
		return next
	}
	l.round.done = func(v Value, _ error) {
		if l.round = nil; admitted {
			l.Fence, l.Obstacle = v.Fence, Obstacle{}
		} else {
			l.Obstacle = Obstacle{Refused: true}
			m.end(l)
		}
	}
	m.enqueue(l.round)
}

// refresh writes the lease again under a new ballot, with the term that is wanted now.
func (m *Machine) refresh(l *lease) {
	l.round = &round{name: l.name, leasing: true, done: func(Value, error) { l.round = nil }, change: func(v Value, _ *Value) Value {
		if v.Holder == m.opts.Self.Node && v.Fence == l.Fence {
			v.Term = l.want
		}
		return v
	}}
	m.enqueue(l.round)
}

// margin is the part of a term that the holder may use (R8).
func (m *Machine) margin(term time.Duration) time.Duration {
	if m.opts.Ablate == MarginRule {
		return term
	}
	return term - term/10
}

// shorten comes before this node proposes a term, since a voter that accepts it waits no longer than that.
func (m *Machine) shorten(name string, term time.Duration) {
	l := m.leases[name]
	if l == nil || l.Until == 0 || l.Over {
		return
	}
	if until := m.now + m.margin(term); until < l.Until || term < l.Term {
		l.Until, l.Term = min(l.Until, until), min(l.Term, term)
		m.out.Leases = append(m.out.Leases, name)
		m.wake(l.Until)
	}
}

// confirm takes a value that a round of this node has had chosen.
func (m *Machine) confirm(r *round) {
	l := m.leases[r.name]
	switch {
	case l == nil || !l.Held():
	case r.value.Holder != m.opts.Self.Node || r.value.Fence != l.Fence:
		m.end(l)
	default:
		l.ballot, l.Term, l.doubt = r.ballot, r.value.Term, false
		clear(l.heard)
		m.extend(l, r.asked)
	}
}

// extend takes an instant after which a quorum has restarted its timers.
func (m *Machine) extend(l *lease, from Instant) {
	if m.opts.Ablate == CountRule {
		from = m.now
	}
	if l.Until != 0 && m.now >= l.Until { // too late: what ran under it has been killed
		m.end(l)
		return
	}
	if until := from + m.margin(l.Term); until > l.Until {
		l.Until, l.again = until, from+l.Term/3
	}
	if l.want != l.Term {
		l.again = m.now
	}
	m.out.Leases = append(m.out.Leases, l.name)
	m.wake(min(l.again, l.Until))
}

func (m *Machine) end(l *lease) {
	if l.round != nil {
		m.cancel(l.round)
	}
	l.round, l.Over = nil, true
	m.out.Leases = append(m.out.Leases, l.name)
}

func (m *Machine) hinder(l *lease, o Obstacle) {
	if l.Fence == 0 && l.Obstacle != o {
		l.Obstacle = o
		m.out.Leases = append(m.out.Leases, l.name)
	}
}

// tickLeases renews a little early those that would soon be due, so that many share a message.
func (m *Machine) tickLeases() {
	some := false
	for _, l := range m.leases {
		some = some || l.Held() && m.now >= l.again
	}
	for _, name := range slices.Sorted(maps.Keys(m.leases)) {
		l := m.leases[name]
		m.tickLease(l, some && l.again-m.now > renewPause && l.again-m.now < l.Term/6)
	}
}

func (m *Machine) tickLease(l *lease, early bool) {
	switch {
	case !l.Held():
	case m.due(l.Until):
		m.end(l)
	case m.due(l.again) || early:
		if l.round == nil && (l.doubt || l.ballot == ballot{} || l.want != l.Term) {
			m.refresh(l)
		}
		if l.ballot != (ballot{}) {
			m.ask(m.config.all(), nobody, item{Kind: renew, Name: l.name, Ballot: l.ballot, At: m.now})
		}
		l.again = m.now + min(renewPause, l.Term/10)
		m.wake(l.again)
	}
}

// renewed takes a voter's answer to a renewal.
func (m *Machine) renewed(from Seat, a *item) {
	l := m.leases[a.Name]
	switch {
	case l == nil || !l.Held() || a.Ballot != l.ballot || a.At <= l.heard[from]:
	case a.Kind == unknown:
		l.doubt = true
	default:
		l.heard[from] = a.At
		if m.config.Quorum(func(s Seat) bool { return l.heard[s] >= a.At }) && a.At+m.margin(l.Term) > l.Until {
			m.extend(l, a.At)
		}
	}
}
