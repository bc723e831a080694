package quorum

import (
	"bytes"
	"cmp"
	"slices"
	"time"
)

// Instant is a point on a clock that never stops or runs backwards.
type Instant = time.Duration

// ID names a node.
type ID string

// VotersMax bounds a set of voters.
const VotersMax = 5

// Seat is a node with one database. A node that has lost its database has forgotten its promises, so it is another voter (R5).
type Seat struct {
	Node ID     `cbor:"1,keyasint"`
	Disk string `cbor:"2,keyasint"`
}

// Voter is a seat and the epoch at which it began to vote. What it stored as a voter before that is out of date.
type Voter struct {
	Seat
	Since uint64 `cbor:"3,keyasint"`
}

// Era names a Config. Generation counts recoveries, Origin tells two apart that were made at once, and Epoch counts changes.
type Era struct {
	Generation uint32 `cbor:"1,keyasint,omitempty"`
	Origin     uint64 `cbor:"2,keyasint,omitempty"`
	Epoch      uint64 `cbor:"3,keyasint,omitempty"`
}

// Compare orders eras from old to new.
func (e Era) Compare(o Era) int {
	return cmp.Or(cmp.Compare(e.Generation, o.Generation), cmp.Compare(e.Origin, o.Origin), cmp.Compare(e.Epoch, o.Epoch))
}

// Config says who votes. The zero value has no voters. Its slices are shared: read only.
type Config struct {
	Era    Era     `cbor:"1,keyasint"`
	Voters []Voter `cbor:"2,keyasint,omitempty"`
	Next   []Voter `cbor:"3,keyasint,omitempty"` // those that are taking over; the Config is then joint
}

// Joint reports whether a change of voters is under way.
func (c Config) Joint() bool { return len(c.Next) > 0 }

// Quorum reports whether the seats of which something holds are enough to choose a value (R3).
func (c Config) Quorum(holds func(Seat) bool) bool {
	return majority(c.Voters, holds) && (!c.Joint() || majority(c.Next, holds))
}

func majority(voters []Voter, holds func(Seat) bool) bool {
	count := 0
	for _, v := range voters {
		if holds(v.Seat) {
			count++
		}
	}
	return 2*count > len(voters)
}

// all lists the old and the new voters, each once.
func (c Config) all() []Voter {
	all := slices.Clip(c.Voters)
	for _, v := range c.Next {
		if !slices.Contains(c.Voters, v) {
			all = append(all, v)
		}
	}
	return all
}

// seated gives seats their Since, as voters from the next epoch on.
func (c Config) seated(seats []Seat) (voters []Voter) {
	for _, s := range seats {
		v := Voter{s, c.Era.Epoch + 1}
		if at := slices.IndexFunc(c.Voters, func(v Voter) bool { return v.Seat == s }); at >= 0 {
			v = c.Voters[at]
		}
		voters = append(voters, v)
	}
	return voters
}

// in reports whether a seat is a key of a map.
func in[T any](m map[Seat]T) func(Seat) bool {
	return func(s Seat) bool { _, there := m[s]; return there }
}

// ballot orders the rounds of a register (R1).
type ballot struct {
	Era   Era    `cbor:"1,keyasint"`
	Round uint64 `cbor:"2,keyasint,omitempty"`
	Nonce uint64 `cbor:"3,keyasint,omitempty"`
}

func (b ballot) less(o ballot) bool {
	return cmp.Or(b.Era.Compare(o.Era), cmp.Compare(b.Round, o.Round), cmp.Compare(b.Nonce, o.Nonce)) < 0
}

// Value is what a register holds. One that was never written holds the zero Value.
type Value struct {
	Holder ID            `cbor:"1,keyasint,omitempty"` // of the lease; empty: nobody
	Fence  uint64        `cbor:"2,keyasint,omitempty"` // rises with every new lease
	Term   time.Duration `cbor:"3,keyasint,omitempty"`
	Data   []byte        `cbor:"4,keyasint,omitempty"` // shared: read only
}

func (v Value) equal(o Value) bool {
	return v.Holder == o.Holder && v.Fence == o.Fence && v.Term == o.Term && bytes.Equal(v.Data, o.Data)
}
