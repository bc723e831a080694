// Package referee gives a conditional write one winner among nodes that agree on who is in reach.
//
// The referee of a key is the first member in reach in the key's rendezvous order. It lets one node at a time take a turn:
//
//	node     ask ----> referee
//	node <-- grant     with the record, if the node has another one
//	node     checks the condition, writes, and waits for its disk
//	node     done ---> referee, with the record
//
// The referee writes nothing of its own. So a node that gets no answer knows that nothing has happened, and asks the next.
package referee

import (
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/p2p"
	"holon/scheduler"
)

const (
	// resendPause is how long any question waits for its answer before it is repeated.
	resendPause = 250 * time.Millisecond
	// bootWait is how long a node that has started waits to hear of all members, before it takes the silent ones for absent.
	bootWait = 3 * time.Second
)

// Config is what the part needs of the core.
type Config struct {
	Peer  p2p.PeerID
	Epoch uint64
	// Join takes a record of a peer.
	Join func(from p2p.PeerID, key state.Key, record []byte)
}

// Referee asks for the turns of this node, and gives out those of the keys that it is the referee of.
type Referee struct {
	env     *step.Env
	roster  *roster.Roster
	cfg     Config
	changes step.Cursor

	able    []string // the members that can be referees, sorted
	peers   map[string]p2p.PeerID
	stale   bool         // able has to be made again
	changed step.Instant // when able did last

	lastID uint64
	asks   map[uint64]*ask
	lines  map[state.Key]*line
	queued map[p2p.PeerID]int // turns in lines
	next   step.Instant       // when something has to be repeated; 0: nothing

	outbox map[p2p.PeerID][]note
}

// ask is a turn that this node waits for.
type ask struct {
	key   state.Key
	write func(refereed bool)
	to    p2p.PeerID
	heard step.Instant // when it was made, or a referee last said that it is in line
	again step.Instant
}

// New makes a referee that has given no turns.
func New(env *step.Env, ro *roster.Roster, cfg Config) *Referee {
	return &Referee{
		env: env, roster: ro, cfg: cfg, stale: true, lastID: cfg.Epoch << 40,
		asks: map[uint64]*ask{}, lines: map[state.Key]*line{}, queued: map[p2p.PeerID]int{}, outbox: map[p2p.PeerID][]note{},
	}
}

// Follow reads the journal.
func (rf *Referee) Follow() {
	for ch := range rf.env.Journal.Read(&rf.changes) {
		rf.stale = rf.stale || ch.Is(step.MemberChanged|step.ReachChanged|step.NameReassigned|step.NodeChanged)
	}
}

// survey finds who can be a referee. A node whose disk fails sends nothing that waits for it, so it cannot.
func (rf *Referee) survey() {
	if rf.Follow(); !rf.stale {
		return
	}
	able := slices.DeleteFunc(rf.roster.LiveNodes(), func(name string) bool {
		return name != rf.env.Node && (rf.roster.Levels.Of(name) < state.QuorumLevel || rf.roster.Statuses.Of(name).DiskFails())
	})
	if rf.stale = false; !slices.Equal(able, rf.able) {
		rf.able, rf.changed = able, rf.env.Now
		if len(rf.asks)+len(rf.lines) > 0 {
			rf.next = rf.env.Now
		}
	}
	rf.peers = map[string]p2p.PeerID{}
	for _, name := range able {
		m, _ := rf.roster.Member(name)
		rf.peers[name] = m.Peer
	}
	rf.peers[rf.env.Node] = rf.cfg.Peer
}

// of is the referee of a key; empty while a node that has just started does not know who is there.
func (rf *Referee) of(key state.Key) p2p.PeerID {
	if rf.survey(); !rf.roster.Settled() && rf.env.Now < rf.env.Booted+bootWait {
		return ""
	}
	return rf.peers[scheduler.Order(state.DerivedUID("referee", string(key)), rf.able)[0]]
}

// Judges reports whether this node is the referee of a key.
func (rf *Referee) Judges(key state.Key) bool { return rf.of(key) == rf.cfg.Peer }

// patience is how long a referee may be in reach and yet not answer. That is longer than it takes to find that it is dead.
func (rf *Referee) patience() time.Duration { return rf.roster.BootGrace() + 2*time.Second }

// Turn calls write once it is this node's turn, in this Step or a later one. The record then has all writes of earlier turns.
// If no referee answers, write is called all the same, since every side of a split goes on writing.
func (rf *Referee) Turn(key state.Key, write func(refereed bool)) {
	rf.ask(&ask{key: key, write: write, heard: rf.env.Now})
	rf.drain()
}

// ask asks under a new ID, so that a grant on its way for an earlier one is void.
func (rf *Referee) ask(a *ask) {
	rf.lastID++
	rf.asks[rf.lastID], a.to = a, rf.of(a.key)
	rf.repeat(rf.lastID, a)
}

func (rf *Referee) void(id uint64) {
	a := rf.asks[id]
	delete(rf.asks, id)
	rf.ask(a)
}

func (rf *Referee) repeat(id uint64, a *ask) {
	if a.again = rf.soon(); a.to != "" {
		rf.send(a.to, note{Kind: asking, Key: a.key, ID: id, Print: rf.print(a.key)})
	}
}

func (rf *Referee) soon() step.Instant {
	rf.next = step.Sooner(rf.next, rf.env.Now+resendPause)
	return rf.env.Now + resendPause
}

func (rf *Referee) print(key state.Key) crdt.Fingerprint {
	return rf.env.Records.Stored(key).Fingerprint()
}

// answered takes what a referee says to this node.
func (rf *Referee) answered(from p2p.PeerID, n *note) {
	a := rf.asks[n.ID]
	known := a != nil && a.to == from && a.key == n.Key
	switch {
	case n.Kind == waiting && known:
		a.heard = rf.env.Now
	case n.Kind == granted && known && from != rf.cfg.Peer && rf.env.Now < rf.roster.Awake():
		rf.void(n.ID) // this node was stopped for so long that the turn may have passed on
	case n.Kind == granted && known:
		delete(rf.asks, n.ID)
		a.write(true)
	case n.Kind == pulling:
		for _, id := range slices.Sorted(maps.Keys(rf.asks)) {
			if a := rf.asks[id]; a.key == n.Key && (a.to != from || n.Voids && id == n.ID) {
				rf.void(id)
			}
		}
	}
	if n.Kind != waiting {
		rf.send(from, rf.withRecord(from, note{Kind: done, Key: n.Key, ID: n.ID}, n.Print))
	}
}

// Step repeats questions, and stops waiting for those that are gone.
func (rf *Referee) Step() {
	if rf.survey(); rf.next != 0 && rf.env.Now >= rf.next {
		rf.next = 0
		for _, id := range slices.Sorted(maps.Keys(rf.asks)) {
			rf.tickAsk(id, rf.asks[id])
		}
		for _, key := range step.SortedKeys(rf.lines) {
			rf.tickLine(key, rf.lines[key])
		}
		rf.drain()
	}
	if rf.next != 0 {
		rf.env.Wake(rf.next)
	}
}

func (rf *Referee) tickAsk(id uint64, a *ask) {
	switch to := rf.of(a.key); {
	case to != a.to:
		if a.to == "" {
			a.heard = rf.env.Now
		}
		rf.void(id)
	case rf.env.Now >= max(a.heard, rf.roster.Awake())+rf.patience():
		delete(rf.asks, id)
		a.write(false)
	case rf.env.Now >= a.again:
		rf.repeat(id, a)
	default:
		rf.next = step.Sooner(rf.next, a.again)
	}
}
