package core

import (
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/agreement/leases"
	"holon/node/core/replica"
	"holon/p2p"
)

// The requests in this file are answered in a later Step, once other nodes have been heard.

// Operations that ask other nodes first.
type (
	// Contend is a Mutate that has one winner: by a majority of the voters if it is of a lock, and
	// else among the nodes that reach each other.
	Contend Mutate
	// ReadLease asks the voters for a Lease, a ConfigMap or Endpoints, if it is a lock.
	ReadLease struct{ Key state.Key }
	// CatchUp fetches what the members in reach have, or fails with ErrBehind.
	CatchUp struct{}
)

func (Contend) op()   {}
func (ReadLease) op() {}
func (CatchUp) op()   {}

// Agreement is who has agreed to the answer of a Contend or a ReadLease.
type Agreement uint8

// The kinds of agreement.
const (
	Unrefereed Agreement = iota // nobody: the referee did not answer, or the Lease that was read is no lock
	Refereed
	Voted // a majority of the voters; Ack.Lease holds their value
)

// request answers a request, now or later.
func (c *Core) request(id uint64, op Op) {
	switch op := op.(type) {
	case Contend:
		c.contend(id, Mutate(op))
	case Mutate:
		if op.Key.Resource() != state.Leases && c.leases.ByMajority(op.Key, op.New) { // only the record tells that it is a lock
			c.contend(id, op)
		} else {
			c.acks = append(c.acks, c.answer(id, op))
		}
	case ReadLease:
		if !c.leases.ByMajority(op.Key, nil) {
			c.acks = append(c.acks, Ack{ID: id, Key: op.Key})
			return
		}
		c.leases.Read(op.Key, c.voted(id, op.Key))
	case CatchUp:
		c.behind = append(c.behind, catchingUp{id, c.env.Now})
	default:
		c.acks = append(c.acks, c.answer(id, op))
	}
}

func (c *Core) contend(id uint64, op Mutate) {
	life := state.LifeOf(c.env.Records.Record(op.Key).Live())
	marks := op.Delete && len(life.Finalized(op.Cascade)) > 0 // which leaves the Lease as it is, with its holder
	if op.Key.Validate() == nil && !marks && c.leases.ByMajority(op.Key, op.New) {
		w := &leases.Write{Create: op.Create, Delete: op.Delete, UID: op.UID, Token: op.Token, Old: op.Old, New: op.New}
		if op.Create {
			w.UID = op.NewUID
		}
		c.leases.Write(op.Key, w, c.voted(id, op.Key))
		return
	}
	c.referee.Turn(op.Key, func(refereed bool) {
		ack := c.answer(id, op)
		if refereed {
			ack.Agreement = Refereed
		}
		c.acks = append(c.acks, ack)
	})
}

func (c *Core) voted(id uint64, key state.Key) func(*Lease, error) {
	return func(l *Lease, err error) {
		ack := Ack{ID: id, Key: key, Err: err, Agreement: Voted, Lease: l}
		if l != nil {
			ack.UID = l.UID
		}
		c.acks = append(c.acks, ack)
	}
}

// join takes one record that a peer has sent beside the replica's own frames.
func (c *Core) join(from p2p.PeerID, key state.Key, record []byte) {
	c.replicate(from, replica.PutFrame(map[state.Key][]byte{key: record}))
}

// catchUpPatience is how long a CatchUp waits for members that are in reach.
const catchUpPatience = 3 * time.Second

type catchingUp struct {
	id    uint64
	since Instant
}

// catchUp answers those who have waited for it, oldest first.
func (c *Core) catchUp() {
	for len(c.behind) > 0 {
		first, ack := c.behind[0], Ack{ID: c.behind[0].id}
		done, out := c.replica.CatchUp(c.env.Now, first.since)
		if c.apply(out); !done || !c.roster.Settled() {
			if c.env.Now < first.since+catchUpPatience {
				c.env.Wake(first.since + catchUpPatience)
				return
			}
			ack.Err = ErrBehind
		}
		c.acks, c.behind = append(c.acks, ack), c.behind[1:]
	}
}
