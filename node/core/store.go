package core

import (
	"iter"
	"slices"

	"holon/crdt"
	"holon/node/core/internal/roster"
	"holon/node/core/replica"
)

// Replica is the ID that this node writes under now.
func (c *Core) Replica() crdt.ReplicaID { return c.replica.ID() }

// Spread offers to the peers what was written here since the last call. A shell
// calls it once per batch, when it hands the batch to the disk, and sends the
// envelopes once that is durable. So the disk sets the pace: what one sync makes
// durable shares a frame, and a write that comes alone waits for nothing.
func (c *Core) Spread() []Envelope {
	return slices.Concat(c.roster.Address(c.replica.Spread()), c.referee.Spread(), c.votes.Spread())
}

// Unspread lists the writes that the next Spread offers, for a shell that wants receipts for them.
func (c *Core) Unspread() []crdt.Dot { return c.replica.Unspread() }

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
	return Accounts{a, Counters{a.Counters, c.catalog.Orphans()}}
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

// DecodeToken reads a token from a change that Ready told of.
func DecodeToken(change Change) (Token, bool, error) {
	return roster.DecodeToken(change.Key, change.Record)
}
