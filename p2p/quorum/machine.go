package quorum

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

// Options say who a node is.
type Options struct {
	Self Seat
	// Seed must be another one at every start, on every node (R1).
	Seed uint64
	// TermMax is the longest term that anybody asks for.
	TermMax time.Duration
	// Peers says who is alive. While a majority is, a round outlasts its patience as long as it gets further. nil: nothing is known.
	Peers Peers
	// Ablate switches one rule off, for tests that show that it is needed.
	Ablate Rule
}

// Rule names what a test can switch off.
type Rule string

// The rules.
const (
	JointRule     Rule = "joint"      // R4: new voters take over in three steps
	CarryRule     Rule = "carry"      // R6: a lease that arrives by a copy runs for a whole term
	EpochRule     Rule = "epoch"      // R5: what was sent under an older Config is ignored
	LearnRule     Rule = "learn"      // R5: a newer Config is taken from anybody
	DiskRule      Rule = "disk"       // R5: a voter is a database, not a node
	RestartRule   Rule = "restart"    // R6: a voter that starts waits for the leases on its disk
	CountRule     Rule = "count"      // R7: the holder counts from before it asked
	MarginRule    Rule = "margin"     // R8: the holder gives up early
	CalmRule      Rule = "calm"       // R10: no lease is granted just after a recovery
	WriteBackRule Rule = "write-back" // a value that was read is made chosen before anybody is told
)

// Output is what a Machine has to say. Persist must be durable, in order, before anything else of it takes effect.
type Output struct {
	Persist []Pair
	Results []Result
	Leases  []string // the names for which Lease has another answer now
	Wake    Instant  // when Tick is due; 0: never
}

// Pair is something to store. A nil Value deletes the key.
type Pair struct {
	Key   string
	Value []byte
}

// Envelope is a message for one node.
type Envelope struct {
	To      ID
	Payload []byte
}

// Machine is one node's part in the registers: as a voter if it is one, and as a proposer and holder.
type Machine struct {
	opts   Options
	rng    *rand.Rand
	now    Instant
	config Config
	last   ballot // the newest that this node has used, or has to exceed

	voter    voter
	rounds   map[string][]*round // by name; only the first is under way
	graves   map[string]*grave
	leases   map[string]*lease
	changing *change
	tickets  uint64

	outbox map[ID][]item
	out    Output
}

// New makes a machine from the pairs that it has stored before.
func New(opts Options, now Instant, stored []Pair) (*Machine, error) {
	m := &Machine{
		opts: opts, rng: rand.New(rand.NewPCG(opts.Seed, 0)), now: now,
		rounds: map[string][]*round{}, graves: map[string]*grave{}, leases: map[string]*lease{}, outbox: map[ID][]item{},
	}
	m.last.Nonce = m.rng.Uint64()
	if err := m.load(stored); err != nil {
		return nil, fmt.Errorf("quorum: %w", err)
	}
	return m, nil
}

// Config is the newest that this node knows to be chosen.
func (m *Machine) Config() Config { return m.config }

// SetDisk says that this node's database turned out to have been rolled back, and has another name now.
func (m *Machine) SetDisk(disk string) {
	if disk != m.opts.Self.Disk {
		m.opts.Self.Disk = disk
		clear(m.outbox)
		m.takeSeat()
	}
}

// Receive takes a message from another node.
func (m *Machine) Receive(now Instant, from ID, payload []byte) error {
	msg, err := decodeMessage(payload)
	if err != nil {
		return fmt.Errorf("quorum: %w", err)
	}
	m.now = max(m.now, now)
	switch order := msg.Config.Era.Compare(m.config.Era); {
	case order > 0 && m.opts.Ablate == LearnRule && len(m.config.Voters) > 0:
		return nil
	case order > 0:
		m.adopt(msg.Config)
	case order < 0 && m.opts.Ablate != EpochRule:
		m.Tell(from)
		return nil
	}
	for i := range msg.Items {
		m.handle(Seat{from, msg.Disk}, &msg.Items[i])
	}
	m.drain()
	return nil
}

func (m *Machine) handle(from Seat, it *item) {
	if m.opts.Ablate == DiskRule {
		from = m.anyDisk(from)
	}
	switch it.Kind {
	case peek, prepare, accept, renew, forget, list, carry:
		m.vote(from.Node, it)
	case promise, accepted, refused:
		m.answered(from, it)
	case renewed, unknown:
		m.renewed(from, it)
	case listed, carried:
		m.copied(from, it)
	}
}

func (m *Machine) anyDisk(s Seat) Seat {
	for _, v := range m.config.all() {
		if v.Node == s.Node {
			return v.Seat
		}
	}
	return s
}

// Tell sends the Config to a node that may not know it.
func (m *Machine) Tell(to ID) {
	if _, waits := m.outbox[to]; !waits && to != m.opts.Self.Node && len(m.config.Voters) > 0 {
		m.outbox[to] = nil
	}
}

func (m *Machine) send(to ID, it item) { m.outbox[to] = append(m.outbox[to], it) }

// ask sends a question to those of some voters that have not answered it.
func (m *Machine) ask(voters []Voter, answered func(Seat) bool, it item) {
	for _, v := range voters {
		if !answered(v.Seat) {
			m.send(v.Node, it)
		}
	}
}

func nobody(Seat) bool { return false }

// drain delivers what this node has sent to itself. Its own vote counts at once, since whatever follows from that waits for the disk.
func (m *Machine) drain() {
	self := m.opts.Self
	for len(m.outbox[self.Node]) > 0 {
		it := m.outbox[self.Node][0]
		m.outbox[self.Node] = m.outbox[self.Node][1:]
		m.handle(self, &it)
	}
	delete(m.outbox, self.Node)
}

// adopt moves on to a newer Config. Everything that was under way begins again.
func (m *Machine) adopt(c Config) {
	before := m.config
	m.config, m.changing = c, nil
	clear(m.outbox) // a message is understood by the Config that it names
	clear(m.graves)
	if c.Era.Origin != before.Era.Origin && (c.Era.Generation > 0 || len(before.Voters) > 0) && m.opts.Ablate != CalmRule {
		m.voter.calm = m.now + waitFor(m.opts.TermMax)
		m.wake(m.voter.calm)
	}
	m.takeSeat()
	delete(m.rounds, configName)
	for _, name := range slices.Sorted(maps.Keys(m.rounds)) {
		m.begin(m.rounds[name][0])
	}
	for _, l := range m.leases {
		clear(l.heard)
	}
}

// Tick does what is due.
func (m *Machine) Tick(now Instant) {
	if m.now = max(m.now, now); m.out.Wake == 0 || m.now < m.out.Wake {
		return
	}
	m.out.Wake = 0
	m.tickVoter()
	m.tickLeases()
	m.tickRounds()
	m.tickChange()
	m.drain()
}

// due reports whether an instant has come, and else asks for a Tick then.
func (m *Machine) due(at Instant) bool {
	if m.now < at {
		m.wake(at)
	}
	return m.now >= at
}

func (m *Machine) wake(at Instant) {
	if m.out.Wake == 0 || at < m.out.Wake {
		m.out.Wake = max(at, 1)
	}
}

// Take returns the output since the last call.
func (m *Machine) Take() (out Output) {
	out, m.out = m.out, Output{Wake: m.out.Wake}
	return out
}

// Sending reports whether Flush has something.
func (m *Machine) Sending() bool { return len(m.outbox) > 0 }

// Flush returns the messages since the last call, which may leave once all that was taken is durable. The less often it is
// called, the more shares a message.
func (m *Machine) Flush() (sent []Envelope) {
	for _, to := range slices.Sorted(maps.Keys(m.outbox)) {
		for items := m.outbox[to]; ; {
			n := fitting(items, (*item).size)
			sent = append(sent, Envelope{to, encode(message{m.config, m.opts.Self.Disk, items[:n]})})
			if items = items[n:]; len(items) == 0 {
				break
			}
		}
	}
	clear(m.outbox)
	return sent
}

// Peers is what a node knows of the others.
type Peers interface {
	// Answers reports whether another node is known to be alive and able to vote.
	Answers(ID) bool
}
