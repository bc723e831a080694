package quorum

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// voter is what a node keeps for others.
type voter struct {
	tenure    tenure // zero: it does not vote
	registers map[string]*register
	shares    map[string]int // how many of them each owner has
	floor     ballot         // the promise of every register that is not here, as some were forgotten
	calm      Instant        // until then no lease is granted (R10); 0: that is over
}

// tenure is one unbroken time as a voter.
type tenure struct {
	Origin uint64 `cbor:"1,keyasint"`
	Since  uint64 `cbor:"2,keyasint"`
}

// register is a voter's copy of one.
type register struct {
	Tenure   tenure `cbor:"1,keyasint"`
	Promised ballot `cbor:"2,keyasint"`
	Accepted ballot `cbor:"3,keyasint,omitzero"`
	Value    Value  `cbor:"4,keyasint,omitzero"`

	until Instant // when the lease of Value.Holder is over here
}

// marks is what every node stores, also one that does not vote.
type marks struct {
	Config Config `cbor:"1,keyasint"`
	Floor  ballot `cbor:"2,keyasint,omitzero"`
	Calm   bool   `cbor:"3,keyasint,omitempty"` // the wait after a recovery is not over, so it begins again at a start
}

// The keys of what is stored.
const (
	marksKey       = "marks"
	registerPrefix = "r/"
)

// waitFor is how long a voter waits for a term to pass. The 2 % are for clocks that run fast.
func waitFor(term time.Duration) time.Duration { return term + term/50 }

func (m *Machine) load(stored []Pair) error {
	v := &m.voter
	v.registers, v.shares = map[string]*register{}, map[string]int{}
	for _, p := range stored {
		var err error
		if name, ok := strings.CutPrefix(p.Key, registerPrefix); ok {
			r := &register{}
			if err = decoding.Unmarshal(p.Value, r); m.opts.Ablate != RestartRule {
				r.until = m.now + waitFor(r.Value.Term)
			}
			v.keep(name, r)
		} else if p.Key == marksKey {
			var had marks
			err = decoding.Unmarshal(p.Value, &had)
			if m.config, v.floor = had.Config, had.Floor; had.Calm {
				v.calm = m.now + waitFor(m.opts.TermMax)
				m.wake(v.calm)
			}
		}
		if err != nil {
			return fmt.Errorf("%s: %w", p.Key, err)
		}
	}
	m.dropStale()
	return nil
}

// takeSeat stores the Config before it drops anything, so a crash in between leaves no voter with half of its registers.
func (m *Machine) takeSeat() {
	m.saveMarks()
	m.dropStale()
}

// dropStale finds whether this node votes, and drops what it stored in another tenure.
func (m *Machine) dropStale() {
	v, self := &m.voter, m.opts.Self
	if v.tenure = (tenure{}); m.opts.Ablate == DiskRule {
		self = m.anyDisk(self)
	}
	for _, one := range m.config.all() {
		if one.Seat == self {
			v.tenure = tenure{m.config.Era.Origin, one.Since}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(v.registers)) {
		if v.registers[name].Tenure != v.tenure {
			m.drop(name)
		}
	}
}

func (m *Machine) saveMarks() {
	if len(m.config.Voters) > 0 {
		m.out.Persist = append(m.out.Persist, Pair{marksKey, encode(marks{m.config, m.voter.floor, m.voter.calm != 0})})
	}
}

// ownerOf is empty for a name that counts for nobody's share.
func ownerOf(name string) string {
	_, rest, _ := strings.Cut(name, "/")
	if owner, _, owned := strings.Cut(rest, "/"); owned {
		return owner
	}
	return ""
}

// keep replaces a register, or removes it if r is nil.
func (v *voter) keep(name string, r *register) {
	before, owner := len(v.registers), ownerOf(name)
	if v.registers[name] = r; r == nil {
		delete(v.registers, name)
	}
	if v.shares[owner] += len(v.registers) - before; v.shares[owner] == 0 {
		delete(v.shares, owner)
	}
}

func (v *voter) hasRoomFor(name string) bool {
	owner := ownerOf(name)
	return v.registers[name] != nil || name == configName || len(v.registers) < NamesMax && (owner == "" || v.shares[owner] < ShareMax)
}

func (m *Machine) save(name string, r *register) {
	m.voter.keep(name, r)
	m.out.Persist = append(m.out.Persist, Pair{registerPrefix + name, encode(r)})
}

func (m *Machine) drop(name string) {
	m.voter.keep(name, nil)
	m.out.Persist = append(m.out.Persist, Pair{Key: registerPrefix + name})
}

func (m *Machine) register(name string) *register {
	if r := m.voter.registers[name]; r != nil {
		return r
	}
	return &register{Tenure: m.voter.tenure, Promised: m.voter.floor}
}

// Calm is until when this node grants no lease because of a recovery; 0: it does.
func (m *Machine) Calm() Instant { return m.voter.calm }

func (m *Machine) tickVoter() {
	if m.voter.calm != 0 && m.due(m.voter.calm) {
		m.voter.calm = 0
		m.saveMarks()
	}
}

// vote answers a question.
func (m *Machine) vote(from ID, q *item) {
	if m.voter.tenure == (tenure{}) {
		return
	}
	r, a := m.register(q.Name), item{Name: q.Name, Ballot: q.Ballot, At: q.At}
	switch q.Kind {
	case peek, prepare:
		m.promise(from, q, r, &a)
	case accept:
		if q.Ballot.less(r.Promised) {
			a.Kind, a.Round = refused, r.Promised.Round
			break
		}
		if a.Kind = accepted; r.Accepted != q.Ballot {
			r.Promised, r.Accepted, r.Value = q.Ballot, q.Ballot, q.Value
			m.save(q.Name, r)
		}
		r.until = m.now + waitFor(r.Value.Term) // sooner than before only if the holder has cut its own lease short
	case renew:
		if a.Kind = unknown; r.Accepted == q.Ballot && r.Promised == q.Ballot {
			a.Kind, r.until = renewed, max(r.until, m.now+waitFor(r.Value.Term))
		}
	case forget:
		m.forget(q, r)
		return
	case list:
		a.Kind = listed
		a.Entries, a.More = m.entriesAfter(q.Name)
	case carry:
		a.Kind = carried
		m.take(q.Entries)
	}
	m.send(from, a)
}

func (m *Machine) promise(from ID, q *item, r *register, a *item) {
	a.Kind, a.Round = refused, r.Promised.Round
	switch holder := r.Value.Holder; {
	case holder != "" && holder != from && m.now < r.until:
		a.Left, a.Value.Holder = r.until-m.now, holder
	case q.Leasing && m.now < m.voter.calm:
		a.Left = m.voter.calm - m.now
	case q.Kind == peek:
		a.Kind, a.Accepted, a.Value = promise, r.Accepted, r.Value
	case q.Ballot.less(r.Promised):
	case !m.voter.hasRoomFor(q.Name):
		a.Full = true
	default:
		if a.Kind, a.Accepted, a.Value = promise, r.Accepted, r.Value; r.Promised != q.Ballot {
			r.Promised = q.Ballot
			m.save(q.Name, r)
		}
	}
}

// forget drops an empty register. The floor goes on refusing the rounds that it would have refused.
func (m *Machine) forget(q *item, r *register) {
	if r.Accepted != q.Ballot || r.Promised != q.Ballot {
		return
	}
	if m.voter.floor.less(q.Ballot) {
		m.voter.floor = q.Ballot
		m.saveMarks()
	}
	m.drop(q.Name)
}

// entriesAfter is a page of the registers that have a value.
func (m *Machine) entriesAfter(after string) (page []entry, more bool) {
	for name, r := range m.voter.registers {
		if name > after && r.Accepted != (ballot{}) {
			page = append(page, entry{name, r.Accepted, r.Value})
		}
	}
	slices.SortFunc(page, func(a, b entry) int { return strings.Compare(a.Name, b.Name) })
	n := fitting(page, (*entry).size)
	return page[:n], n < len(page)
}

// take merges registers of the former voters into its own. Their leases may have been renewed until a moment ago (R6).
func (m *Machine) take(entries []entry) {
	for _, e := range entries {
		r := m.register(e.Name)
		if m.opts.Ablate != CarryRule {
			r.until = max(r.until, m.now+waitFor(max(e.Value.Term, r.Value.Term)))
		}
		if r.Accepted.less(e.Accepted) {
			if r.Accepted, r.Value = e.Accepted, e.Value; r.Promised.less(e.Accepted) {
				r.Promised = e.Accepted
			}
			m.save(e.Name, r)
		}
	}
}

// ShortestLease is the shortest term of the leases that this voter knows to be running on other nodes than one; TermMax if there is none.
func (m *Machine) ShortestLease(now Instant, except ID) time.Duration {
	shortest := m.opts.TermMax
	for _, r := range m.voter.registers {
		if r.Value.Holder != "" && r.Value.Holder != except && now < r.until {
			shortest = min(shortest, r.Value.Term)
		}
	}
	return shortest
}
