package quorum

import (
	"errors"
	"maps"
	"slices"
	"time"
)

// Change says what a register is to hold, given what it holds. It may be called several times, and only the last call counts.
// sent is a value of an earlier call that some voters may have taken, so that current may be that value or follow from it.
type Change func(current Value, sent *Value) Value

// Result is the end of an Update.
type Result struct {
	Ticket uint64
	Value  Value // what the register held at some instant since the Update began, with the change applied
	Err    error
}

// Why an Update fails.
var (
	ErrNoQuorum = errors.New("a majority of the voters did not answer")          // nothing was changed
	ErrUnknown  = errors.New("a majority of the voters did not confirm in time") // the change may still take effect
	ErrFull     = errors.New("the voters keep as many registers as they can")    // nothing was changed
)

// Pace of a round. Questions are repeated under the same ballot, so a slow disk or link only slows it down.
const (
	resendFirst = 200 * time.Millisecond
	resendMax   = time.Second
	outbidPause = 10 * time.Millisecond // up to this, doubling, before a round that was outbid begins again
	gravePause  = 5 * time.Second       // for the last voter to accept that a register is empty
	// phaseMax is how long voters that are alive may take over one phase. On a busy disk that is two syncs at each end.
	phaseMax = 10 * time.Second
)

// round is one change of one register, over as many ballots as it takes.
type round struct {
	name     string
	change   Change
	done     func(Value, error)
	deadline Instant // 0: none
	leasing  bool    // it is for a lease, so it always writes

	phase   kind // peek, prepare or accept
	ballot  ballot
	answers map[Seat]entry
	value   Value   // in phase accept
	asked   Instant // when that phase began
	sent    *Value  // see Change
	outbid  bool
	full    bool
	losses  int     // how often it was outbid
	reached int     // how many of the three phases it has ever begun
	moved   Instant // when that rose, or the round was made
	pause   time.Duration
	again   Instant
}

// grave is an empty register that is forgotten once every voter has accepted it.
type grave struct {
	ballot  ballot
	answers map[Seat]entry
	until   Instant
}

// Update applies a change to a register that nobody else holds a lease on, atomically. A change that returns what it is given
// reads the register. The Result has the ticket that Update returns.
func (m *Machine) Update(now Instant, name string, patience time.Duration, change Change) (ticket uint64) {
	m.now = max(m.now, now)
	m.tickets++
	ticket = m.tickets
	m.enqueue(&round{name: name, change: change, deadline: m.now + patience, done: func(v Value, err error) {
		m.out.Results = append(m.out.Results, Result{ticket, v, err})
	}})
	m.drain()
	return ticket
}

func (m *Machine) enqueue(r *round) {
	r.moved = m.now
	if m.rounds[r.name] = append(m.rounds[r.name], r); r.deadline != 0 {
		m.wake(r.deadline)
	}
	if len(m.rounds[r.name]) == 1 {
		m.begin(r)
	}
}

// cancel ends a round without a word. What it has sent may still be chosen.
func (m *Machine) cancel(r *round) {
	queue := m.rounds[r.name]
	at := slices.Index(queue, r)
	if at < 0 {
		return
	}
	if m.rounds[r.name] = slices.Delete(queue, at, at+1); len(queue) == 1 {
		delete(m.rounds, r.name)
	} else if at == 0 {
		m.begin(m.rounds[r.name][0])
	}
}

func (m *Machine) finish(r *round, v Value, err error) {
	m.cancel(r)
	r.done(v, err)
}

func (m *Machine) nextBallot() ballot {
	m.last.Era = m.config.Era
	m.last.Round++
	return m.last
}

func (m *Machine) begin(r *round) { m.enter(r, peek, m.nextBallot()) }

func (m *Machine) enter(r *round, phase kind, b ballot) {
	r.phase, r.ballot, r.answers, r.outbid, r.pause = phase, b, map[Seat]entry{}, false, resendFirst
	if n := 1 + slices.Index([]kind{peek, prepare, accept}, phase); n > r.reached {
		r.reached, r.moved = n, m.now
	}
	m.resend(r)
}

// expired reports whether a round is to be given up. Slow disks and links must not look like a lost majority.
func (m *Machine) expired(r *round) bool {
	if r.deadline == 0 || !m.due(r.deadline) {
		return false
	}
	answers := func(s Seat) bool { return s.Node == m.opts.Self.Node || m.opts.Peers.Answers(s.Node) }
	if m.opts.Peers == nil || r.full || m.now >= r.moved+phaseMax || !m.config.Quorum(answers) {
		return true
	}
	r.deadline = m.now + resendMax
	m.wake(r.deadline)
	return false
}

func (m *Machine) resend(r *round) {
	q, answered := item{Kind: r.phase, Name: r.name, Ballot: r.ballot, Leasing: r.leasing}, in(r.answers)
	switch r.phase {
	case accept:
		q.Value = r.value
	case peek:
		answered = nobody // an answer says that no lease runs, which does not stay true
	}
	m.ask(m.config.all(), answered, q)
	r.again, r.pause = m.now+r.pause, min(2*r.pause, resendMax)
	m.wake(r.again)
}

func (m *Machine) tickRounds() {
	for _, name := range slices.Sorted(maps.Keys(m.rounds)) {
		for _, r := range slices.Clone(m.rounds[name]) {
			switch {
			case m.expired(r):
				m.finish(r, Value{}, r.failure())
			case r != m.rounds[name][0] || !m.due(r.again):
			case r.outbid:
				r.losses++
				m.begin(r)
			default:
				m.resend(r)
			}
		}
	}
	maps.DeleteFunc(m.graves, func(_ string, g *grave) bool { return m.due(g.until) })
}

func (r *round) failure() error {
	switch {
	case r.sent != nil:
		return ErrUnknown
	case r.full:
		return ErrFull
	}
	return ErrNoQuorum
}

// answered takes a voter's answer in a round.
func (m *Machine) answered(from Seat, a *item) {
	m.last.Round = max(m.last.Round, a.Round)
	if g := m.graves[a.Name]; g != nil && a.Kind == accepted && a.Ballot == g.ballot {
		g.answers[from] = entry{}
		m.bury(a.Name, g)
	}
	if len(m.rounds[a.Name]) == 0 || m.rounds[a.Name][0].ballot != a.Ballot {
		return
	}
	r := m.rounds[a.Name][0]
	if a.Kind == refused {
		m.refused(r, from, a)
		return
	}
	if (a.Kind == accepted) != (r.phase == accept) {
		return // a promise that comes late
	}
	if r.answers[from] = (entry{Accepted: a.Accepted, Value: a.Value}); !m.config.Quorum(in(r.answers)) {
		return
	}
	switch r.phase {
	case peek:
		m.peeked(r)
	case prepare:
		m.propose(r)
	default:
		m.chosen(r)
	}
}

// refused leaves the other voters a moment to answer, and then begins again or asks again.
func (m *Machine) refused(r *round, from Seat, a *item) {
	r.full = r.full || a.Full
	if l := m.leases[r.name]; l != nil && (a.Left > 0 || a.Full) {
		m.hinder(l, Obstacle{Holder: a.Value.Holder, Calm: a.Left > 0 && a.Value.Holder == "", Full: a.Full})
	}
	switch {
	case a.Full:
	case r.phase == peek:
		delete(r.answers, from)
		r.again = min(r.again, m.now+a.Left)
	case !r.outbid:
		most := min(outbidPause<<min(r.losses, 8), resendMax)
		r.outbid, r.again = true, m.now+most/4+time.Duration(m.rng.Int64N(int64(most)))
	}
	m.wake(r.again)
}

// newest is the accepted value with the highest ballot among the answers.
func (r *round) newest() (newest entry) {
	for _, e := range r.answers {
		if newest.Accepted.less(e.Accepted) {
			newest = e
		}
	}
	return newest
}

// peeked ends a round without any write if it changes nothing and the value is known to be chosen. That a majority has
// a value from an earlier Era proves nothing: they may have been given copies.
func (m *Machine) peeked(r *round) {
	e := r.newest()
	agreed := m.config.Quorum(func(s Seat) bool { a, there := r.answers[s]; return there && a.Accepted == e.Accepted })
	settled := agreed && (e.Accepted == ballot{} || e.Accepted.Era == m.config.Era) || m.opts.Ablate == WriteBackRule
	if settled && !r.leasing && r.sent == nil && r.change(e.Value, nil).equal(e.Value) {
		m.finish(r, e.Value, nil)
		return
	}
	m.enter(r, prepare, m.nextBallot())
}

func (m *Machine) propose(r *round) {
	current := r.newest().Value
	if r.value, r.asked = r.change(current, r.sent), m.now; !r.value.equal(current) {
		r.sent = new(r.value)
	}
	m.shorten(r.name, r.value.Term)
	m.enter(r, accept, r.ballot)
}

func (m *Machine) chosen(r *round) {
	if r.value.equal(Value{}) && !m.config.Joint() {
		g := &grave{r.ballot, r.answers, m.now + gravePause}
		m.graves[r.name] = g
		m.wake(g.until)
		m.bury(r.name, g)
	}
	m.finish(r, r.value, nil)
	m.confirm(r)
}

// bury has a register forgotten once no voter is left with an earlier value that could come back.
func (m *Machine) bury(name string, g *grave) {
	if !slices.ContainsFunc(m.config.Voters, func(v Voter) bool { return !in(g.answers)(v.Seat) }) {
		m.ask(m.config.Voters, nobody, item{Kind: forget, Name: name, Ballot: g.ballot})
		delete(m.graves, name)
	}
}
