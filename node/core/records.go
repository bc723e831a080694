package core

import (
	"encoding/binary"
	"fmt"
	"iter"
	"maps"

	"github.com/fxamacker/cbor/v2"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/edits"
	"holon/node/core/replica"
	"holon/p2p"
)

// Keys of what the core keeps on disk beside the records. The shell adds its own under "n/".
const (
	diskSwim   = "m/incarnation"
	diskLevels = "m/levels" // see levels
)

// loadRecords makes the replica. What it asks for is for the first Step.
func (c *Core) loadRecords(load replica.Load) (first Ready, err error) {
	if err := c.loadMarks(load); err != nil {
		return Ready{}, fmt.Errorf("core: load marks: %w", err)
	}
	cfg := replica.Config{
		ID: c.cfg.Replica, Epoch: c.cfg.Epoch, Doubt: c.cfg.Doubt, Former: c.cfg.Former, Seed: c.cfg.Seed,
		AbsentAfter: c.cfg.AbsentAfter, FloorEvery: c.cfg.FloorEvery, Passive: c.cfg.Passive, Ablate: string(c.cfg.Ablate),
	}
	var out replica.Output
	c.replica, out, err = replica.New(cfg, c.now, neighbours{c}, load, func(key state.Key, rec *crdt.Record) {
		if unplanned(key) {
			c.index.followLife(key, rec) // New looks at all others
		}
	})
	if err != nil {
		return Ready{}, fmt.Errorf("core: %w", err)
	}
	c.replicaOutput(out)
	first, c.out = c.out, Ready{}
	return first, nil
}

// loadMarks reads them.
func (c *Core) loadMarks(load replica.Load) error {
	return load("m/", func(key string, value []byte) (err error) {
		switch key {
		case diskLevels:
			err = cbor.Unmarshal(value, &c.levels.of)
		case diskSwim:
			if len(value) == 8 {
				c.members.incarnation = binary.BigEndian.Uint64(value)
			}
		}
		return err
	})
}

func (c *Core) persist(key string, value []byte) {
	c.out.Persist = append(c.out.Persist, crdt.KV{Key: key, Value: value})
}

// replicaOutput does what follows from an event of the replica. What a changed record means comes
// before what was merged in it, because that is written about.
func (c *Core) replicaOutput(out replica.Output) {
	for _, h := range out.Heard {
		c.heardOf(h)
	}
	c.out.Persist = append(c.out.Persist, out.Persist...)
	for _, f := range out.Facts {
		c.out.Facts = append(c.out.Facts, Fact(f))
	}
	for _, ch := range out.Changed {
		c.ownersDied(ch.Before, ch.Whole)
		c.out.Changed = append(c.out.Changed, Change{Key: ch.Key, Record: ch.Record, Token: ch.Token, Stored: ch.Stored})
		c.reindex(ch.Key, ch.Record)
	}
	for _, m := range out.Merged {
		c.edits().Merged(m.Key, m.Ours, m.Theirs, c.greaterWish(m.Key, m.Ours, m.Theirs, m.Joined))
	}
	if out.Claimed { // the context may now say that the workload of what is a stray is gone
		maps.Copy(c.index.touched, c.index.strays)
	}
	for _, e := range out.Send {
		c.send(e.To, e.Frame)
	}
	if out.Wake != 0 {
		c.wake(out.Wake)
	}
}

// heardOf notes what a peer has, and asks for its status if that is newer than what is known here.
func (c *Core) heardOf(h replica.Heard) {
	if h.Context != nil {
		c.noteHolder(h.Peer, h.Context)
	}
	if c.behind(h.Peer, h.Epoch, h.Seq) {
		c.askStatus(h.Peer)
	}
}

// write changes one record. change gets the present one and must use the write given.
func (c *Core) write(key state.Key, change func(rec *crdt.Record, w crdt.Write) (*crdt.Record, error)) error {
	out, err := c.replica.Write(c.now, key, change)
	c.replicaOutput(out)
	return err
}

// set is write of some registers of one object.
func (c *Core) set(key state.Key, uid crdt.UID, values map[string][]byte) error {
	return c.write(key, func(rec *crdt.Record, w crdt.Write) (*crdt.Record, error) { return rec.Set(uid, w, values) })
}

func (c *Core) setRanked(key state.Key, uid crdt.UID, path string, rank uint64, value []byte) error {
	return c.write(key, func(rec *crdt.Record, w crdt.Write) (*crdt.Record, error) {
		return rec.SetRanked(uid, w, path, rank, value)
	})
}

// bury deletes every live object of a record.
func (c *Core) bury(key state.Key) error { return c.edits().Bury(key) }

// Replica is the ID that this node writes under now.
func (c *Core) Replica() crdt.ReplicaID { return c.replica.ID() }

// Spread offers to the peers what was written here since the last call. A shell
// calls it once per batch, when it hands the batch to the disk, and sends the
// envelopes once that is durable. So the disk sets the pace: what one sync makes
// durable shares a frame, and a write that comes alone waits for nothing.
func (c *Core) Spread() []Envelope { return c.members.address(c.replica.Spread()) }

// Snapshot gives every stored record, one decoded at a time, for a shell that has
// just started; later changes come with Ready, and derived objects with the first
// ones.
func (c *Core) Snapshot() iter.Seq[Change] {
	return func(yield func(Change) bool) {
		for _, key := range c.replica.Keys() {
			e := c.replica.Stored(key)
			if !yield(Change{Key: key, Record: e.Record(), Stored: e, Token: e.Token()}) {
				return
			}
		}
	}
}

// Counters are what the accounting did since boot.
type Counters struct {
	replica.Counters
	Orphans int // workloads of which only slots or revisions were left
}

// Accounts is what the accounting says of itself. Nothing of it may be changed.
type Accounts struct {
	replica.Accounts
	Counters Counters
}

// Accounts shows the accounting, to checkers.
func (c *Core) Accounts() Accounts {
	a := c.replica.Accounts()
	return Accounts{a, Counters{a.Counters, c.orphans}}
}

// Audit says what of the accounting differs from what a scan of all records finds.
func (c *Core) Audit() []string { return c.replica.Audit() }

// Stored is one state of a record, encoded. It never changes, so whoever shows it
// to readers may share it.
type Stored = replica.Stored

// Reserved is the highest counter that a batch reserves, for a shell that keeps
// it outside the store too; false if it reserves none.
func Reserved(batch []crdt.KV) (counter uint64, reserves bool) { return replica.Reserved(batch) }

// EncodeReserved is the pair that reserves marks, as Reserved reads it.
func EncodeReserved(m crdt.Marks) crdt.KV { return replica.EncodeReserved(m) }

// Disown is what a shell deletes in the batch that makes a replica ID fresh.
func Disown() []crdt.KV { return replica.Disown() }

// neighbours answers what the replica asks about the members.
type neighbours struct{ c *Core }

func (n neighbours) Speaks(peer p2p.PeerID) bool { return n.c.members.speaks(peer) }
func (n neighbours) Partners() []p2p.PeerID      { return n.c.members.partners() }
func (n neighbours) InReach() []p2p.PeerID       { return n.c.members.reachablePeers() }
func (n neighbours) Alone() bool                 { return len(n.c.members.byName) <= 1 }
func (n neighbours) Turn() int                   { return n.c.turn() }

func (n neighbours) Status() (epoch, seq uint64) { return n.c.status.own.Epoch, n.c.status.own.Seq }

func (n neighbours) Keepers() (peers []p2p.PeerID) {
	for name, b := range n.c.members.byName {
		if name != n.c.cfg.Node && !b.Left {
			peers = append(peers, b.peer)
		}
	}
	return peers
}

func (n neighbours) Gone(peer p2p.PeerID) bool {
	b := n.c.members.byPeer[peer]
	return b == nil || b.gone() || n.c.members.byName[b.Name] != b
}

func (n neighbours) Admitted(peer p2p.PeerID) crdt.Dot {
	if b := n.c.members.byPeer[peer]; b != nil {
		return b.Admitted
	}
	return crdt.Dot{}
}

// edits are those of the records here.
func (c *Core) edits() edits.Edits { return edits.Edits{Book: book{c}} }

// book answers what edits ask about the cluster.
type book struct{ c *Core }

func (b book) Record(key state.Key) *crdt.Record { return b.c.replica.Record(key) }
func (b book) Replica() crdt.ReplicaID           { return b.c.Replica() }

func (b book) Write(key state.Key, change func(*crdt.Record, crdt.Write) (*crdt.Record, error)) error {
	return b.c.write(key, change)
}

func (b book) Author(replica crdt.ReplicaID) string {
	if replica == b.c.Replica() {
		return b.c.cfg.Node
	}
	for _, name := range sortedKeys(b.c.status.byNode) {
		if s := b.c.status.byNode[name]; s != nil && s.Replica == replica {
			return name
		}
	}
	return fmt.Sprintf("replica %s", replica)
}

func (b book) Due(key state.Key, live *crdt.Object, delta map[string][]byte) {
	b.c.dueFromNow(key, live, delta)
}

func (b book) Await(key state.Key, live *crdt.Object, delta map[string][]byte) error {
	return b.c.await(key, live, delta)
}

func (b book) Tell(warning bool, about state.Key, reason, format string, args ...any) {
	b.c.fact(warning, about, reason, format, args...)
}
