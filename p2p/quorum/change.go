package quorum

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// configName is the register in which the voters choose their successors (R2).
const configName = ""

// changePatience is how long one call of Steer keeps this node at work without any progress.
const changePatience = 10 * time.Second

// change is the copying of all registers from the former voters to the next ones, a page at a time (R4). Any number
// of nodes may do that at once.
type change struct {
	ballot   ballot // names the present step
	after    string // the last name that the next voters have
	lists    map[Seat]*item
	page     *item // nil: it is being read
	acks     map[Seat]bool
	again    Instant
	deadline Instant
}

// Found makes the first Config. The caller has to be sure that no other node does, or has done.
func (m *Machine) Found(now Instant, seats []Seat) { m.generation(now, 0, seats) }

// Recover replaces voters of which a majority is gone, and empties all registers (R10). If they are alive after all, they go
// on granting leases until they hear of this.
func (m *Machine) Recover(now Instant, seats []Seat) {
	m.generation(now, m.config.Era.Generation+1, seats)
}

func (m *Machine) generation(now Instant, number uint32, seats []Seat) {
	m.now = max(m.now, now)
	m.announce(Config{Era: Era{number, m.rng.Uint64(), 1}, Voters: Config{}.seated(seats)})
	m.drain()
}

func (m *Machine) announce(c Config) {
	before := m.config
	m.adopt(c)
	for _, v := range slices.Concat(before.all(), c.all()) {
		m.Tell(v.Node)
	}
}

// Steer takes the next step towards a set of voters, unless one is under way. A change that anybody has begun is
// finished first. Call it again until the Config is the wanted one.
func (m *Machine) Steer(now Instant, seats []Seat) {
	m.now = max(m.now, now)
	c := m.config
	switch next := c.seated(seats); {
	case len(c.Voters) == 0 || m.changing != nil || len(m.rounds[configName]) > 0:
	case c.Joint():
		m.changing = &change{}
		m.read("")
	case len(next) == len(c.Voters) && !slices.ContainsFunc(next, func(v Voter) bool { return v.Since > c.Era.Epoch }):
	case m.opts.Ablate == JointRule:
		m.choose(next, nil)
	default:
		m.choose(c.Voters, next)
	}
	m.drain()
}

// choose has the voters choose a successor of the present Config: this one, unless another was proposed first.
func (m *Machine) choose(voters, next []Voter) {
	own := Config{m.config.Era, voters, next}
	own.Era.Epoch++
	successor := func(v Value) (c Config, ok bool) {
		return c, decoding.Unmarshal(v.Data, &c) == nil && c.Era == own.Era
	}
	m.enqueue(&round{
		name: configName, deadline: m.now + changePatience,
		change: func(v Value, _ *Value) Value {
			if _, ok := successor(v); ok {
				return v
			}
			return Value{Data: encode(own)}
		},
		done: func(v Value, err error) {
			if c, ok := successor(v); ok && err == nil {
				m.announce(c)
			}
		},
	})
}

// read asks for the next page. Whoever answers has the joint Config on disk, so it will accept nothing of an earlier one.
func (m *Machine) read(after string) {
	*m.changing = change{ballot: m.nextBallot(), after: after, lists: map[Seat]*item{}, acks: map[Seat]bool{}, deadline: m.now + changePatience}
	m.resendPage()
}

func (m *Machine) resendPage() {
	c := m.changing
	if c.page == nil {
		m.ask(m.config.Voters, in(c.lists), item{Kind: list, Name: c.after, Ballot: c.ballot})
	} else {
		m.ask(m.config.Next, in(c.acks), *c.page)
	}
	c.again = m.now + resendMax
	m.wake(c.again)
}

func (m *Machine) tickChange() {
	switch c := m.changing; {
	case c == nil:
	case m.due(c.deadline):
		m.changing = nil
	case m.due(c.again):
		m.resendPage()
	}
}

// copied takes an answer of a former or a next voter.
func (m *Machine) copied(from Seat, a *item) {
	c := m.changing
	switch {
	case c == nil || a.Ballot != c.ballot:
	case a.Kind == listed && c.page == nil && (len(a.Entries) > 0 || !a.More):
		if c.lists[from] = a; majority(m.config.Voters, in(c.lists)) {
			c.page = merged(c.lists)
			c.page.Ballot = c.ballot
			m.resendPage()
		}
	case a.Kind == carried && c.page != nil:
		if c.acks[from] = true; !majority(m.config.Next, in(c.acks)) {
			return
		}
		if c.page.More {
			m.read(c.page.Entries[len(c.page.Entries)-1].Name)
			return
		}
		m.changing = nil
		m.choose(m.config.Next, nil)
	}
}

// merged has the newest value of each register, up to the last name about which all the lists are complete.
func merged(lists map[Seat]*item) *item {
	page, newest, last := &item{Kind: carry}, map[string]entry{}, ""
	for _, l := range lists {
		for _, e := range l.Entries {
			if newest[e.Name].Accepted.less(e.Accepted) {
				newest[e.Name] = e
			}
		}
		if l.More {
			if end := l.Entries[len(l.Entries)-1].Name; !page.More || end < last {
				page.More, last = true, end
			}
		}
	}
	maps.DeleteFunc(newest, func(name string, _ entry) bool { return page.More && name > last })
	all := slices.SortedFunc(maps.Values(newest), func(a, b entry) int { return strings.Compare(a.Name, b.Name) })
	n := fitting(all, (*entry).size)
	page.Entries, page.More = all[:n], n > 0 && (page.More || n < len(all))
	return page
}
