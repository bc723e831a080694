// Package votes runs this node's part in the quorum registers: it founds the voters, keeps them among the members that are
// there, and lets later parts write registers and hold leases.
package votes

import (
	"strings"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/frame"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/replica"
	"holon/p2p"
	"holon/p2p/quorum"
	"holon/p2p/swim"
)

// Config is what the part needs of core.Config, which explains the fields.
type Config struct {
	Peer    p2p.PeerID
	Replica crdt.ReplicaID
	Seed    uint64
	Votes   bool

	MovedFrom []crdt.ReplicaID
}

// diskPrefix begins the keys of what the machine stores.
const diskPrefix = "q/"

// The voters are looked at soon after anything has changed, and now and then for those that have been silent for long.
const (
	lookSoon  = 100 * time.Millisecond
	lookAgain = 10 * time.Second
)

// Votes owns the quorum machine.
type Votes struct {
	env     *step.Env
	roster  *roster.Roster
	catalog *catalog.Catalog
	cfg     Config
	changes step.Cursor

	machine *quorum.Machine
	waiting map[uint64]func(quorum.Value, error) // by ticket
	leases  []string                             // those that have changed, until TakeLeases
	era     quorum.Era                           // at the last look
	looked  step.Instant
	due     bool
	view    View
	resigns bool
	wanted  wish
	// restartUntil is until when a voter without which there is no majority may be restarting.
	restartUntil step.Instant
}

// New loads what this node has promised.
func New(env *step.Env, ro *roster.Roster, cat *catalog.Catalog, cfg Config, load replica.Load) (*Votes, error) {
	var stored []quorum.Pair
	err := load(diskPrefix, func(key string, value []byte) error {
		stored = append(stored, quorum.Pair{Key: strings.TrimPrefix(key, diskPrefix), Value: append([]byte{}, value...)})
		return nil
	})
	if err != nil {
		return nil, err
	}
	self := quorum.Seat{Node: quorum.ID(cfg.Peer), Disk: cfg.Replica.String()}
	m, err := quorum.New(quorum.Options{Self: self, Seed: cfg.Seed, TermMax: valid.TermMax, Peers: peers{ro}, Ablate: quorum.Rule(env.Ablate)}, env.Now, stored)
	return &Votes{env: env, roster: ro, catalog: cat, cfg: cfg, machine: m, waiting: map[uint64]func(quorum.Value, error){}, due: true}, err
}

// peers implements quorum.Peers.
type peers struct{ roster *roster.Roster }

func (p peers) Answers(id quorum.ID) bool {
	name := p.roster.NameOf(p2p.PeerID(id))
	m, _ := p.roster.Member(name)
	return m.Peer == p2p.PeerID(id) && m.State == swim.Alive && !p.roster.Statuses.Of(name).DiskFails()
}

// Answering reports whether a majority of the voters is not even suspected. It notices an outage sooner than View does.
func (v *Votes) Answering() bool {
	return v.env.DiskError() == "" &&
		v.machine.Config().Quorum(func(s quorum.Seat) bool { return s.Node == quorum.ID(v.cfg.Peer) || peers{v.roster}.Answers(s.Node) })
}

// Machine is for holding leases. What it has to say is passed on by the next call of Collect.
func (v *Votes) Machine() *quorum.Machine { return v.machine }

// Update changes or reads a register, and calls done in this Step or a later one.
func (v *Votes) Update(name string, change quorum.Change, done func(quorum.Value, error)) {
	v.waiting[v.machine.Update(v.env.Now, name, v.roster.BootGrace(), change)] = done
}

// Receive takes a Quorum or Restart frame.
func (v *Votes) Receive(from p2p.PeerID, data []byte) error {
	if !v.cfg.Votes {
		return nil
	}
	if data[0] == frame.Restart {
		v.restartUntil = v.env.Now + restartNotice
		return nil
	}
	v.checkDisk()
	return v.machine.Receive(v.env.Now, quorum.ID(from), data[1:])
}

// checkDisk gives up the vote of a database that has turned out to be rolled back.
func (v *Votes) checkDisk() {
	if id := v.env.Records.ID(); id != v.cfg.Replica {
		v.cfg.Replica, v.cfg.MovedFrom, v.due = id, nil, true
		v.machine.SetDisk(id.String())
	}
}

// Follow reads the journal.
func (v *Votes) Follow() {
	for ch := range v.env.Journal.Read(&v.changes) {
		v.due = v.due || ch.Is(step.MemberChanged|step.ReachChanged|step.NameReassigned|step.StatusHeard|step.ZoneChanged)
		if ch.Is(step.StatusHeard) && v.cfg.Votes && ch.Node != v.env.Node {
			v.tell(ch.Node)
		}
	}
}

// tell sends the voters to a node whose status shows that it knows older ones, or none.
func (v *Votes) tell(node string) {
	m, _ := v.roster.Member(node)
	if s := v.roster.Statuses.Of(node); s != nil && s.Level >= state.QuorumLevel && eraOf(s).Compare(v.machine.Config().Era) < 0 {
		v.machine.Tell(quorum.ID(m.Peer))
	}
}

func eraOf(s *state.NodeStatus) quorum.Era {
	return quorum.Era{Generation: s.Votes.Generation, Origin: s.Votes.Origin, Epoch: s.Votes.Epoch}
}

// Step does what is due, and looks after the voters.
func (v *Votes) Step() {
	if v.Follow(); !v.cfg.Votes || v.env.Passive {
		return
	}
	v.checkDisk()
	v.machine.Tick(v.env.Now)
	now := v.env.Now
	switch {
	case v.machine.Config().Era != v.era, now >= v.looked+lookAgain, v.due && now >= v.looked+lookSoon:
		v.look()
	case v.due:
		v.env.Wake(v.looked + lookSoon)
	}
	v.Collect()
}

// Collect passes on what the machine has to say. A part that has used it calls this before it reads TakeLeases.
func (v *Votes) Collect() {
	for {
		out := v.machine.Take()
		for _, p := range out.Persist {
			v.env.Persist(diskPrefix+p.Key, p.Value)
		}
		if v.leases = append(v.leases, out.Leases...); out.Wake != 0 {
			v.env.Wake(out.Wake)
		}
		if len(out.Results) == 0 {
			return
		}
		for _, r := range out.Results { // which may ask for more
			done := v.waiting[r.Ticket]
			delete(v.waiting, r.Ticket)
			done(r.Value, r.Err)
		}
	}
}

// TakeLeases returns the names of the leases that have changed since the last call.
func (v *Votes) TakeLeases() (names []string) {
	names, v.leases = v.leases, nil
	return names
}

// Spread returns the frames since the last call. They leave once all that was written so far is durable.
func (v *Votes) Spread() (sent []step.Envelope) {
	for _, e := range v.machine.Flush() {
		sent = append(sent, step.Envelope{To: p2p.PeerID(e.To), Frame: append([]byte{frame.Quorum}, e.Payload...)})
	}
	return sent
}

// Report is this part's share of the node's status.
func (v *Votes) Report() state.Votes {
	return state.Votes{Generation: v.era.Generation, Origin: v.era.Origin, Epoch: v.era.Epoch, Resigns: v.resigns}
}

// View is who votes, as of the last look.
func (v *Votes) View() View { return v.view }
