package quorum

import (
	"errors"
	"fmt"
	"time"

	"github.com/fxamacker/cbor/v2"
)

// Bounds of what is sent and stored.
const (
	// DataBytesMax bounds Value.Data.
	DataBytesMax = 512 << 10
	// NamesMax bounds the registers of a voter. One that was emptied is forgotten, but not one that ever had a lease, since
	// its fence has to keep growing.
	NamesMax = 1 << 16
	// ShareMax bounds the registers of one owner, so that it cannot use up all. The owner of a name KIND/OWNER/REST is OWNER.
	ShareMax = NamesMax / 4

	itemsMax     = 1024      // in a message, and entries in an item
	messageBytes = 256 << 10 // a message or a page ends with the entry that takes it beyond this
)

// kind is what an item asks or answers. These numbers are on the wire.
type kind uint8

const (
	peek    kind = iota + 1 // "what would you promise?" (R9)
	prepare                 // phase 1
	promise                 // answers both, with what the voter has accepted
	accept                  // phase 2
	accepted
	refused // answers any of these three
	renew   // R7
	renewed
	unknown // the voter does not have that lease, or has promised more
	forget  // every voter has accepted that the register is empty
	list    // "send me your registers after this name" (R4)
	listed
	carry // "take these registers"
	carried
)

// message is all that one node has for another.
type message struct {
	Config Config `cbor:"1,keyasint"`
	Disk   string `cbor:"2,keyasint"` // of the sender
	Items  []item `cbor:"3,keyasint,omitempty"`
}

// item is one question or answer. An answer repeats Name, Ballot and At.
type item struct {
	Kind     kind          `cbor:"1,keyasint"`
	Name     string        `cbor:"2,keyasint,omitempty"`
	Ballot   ballot        `cbor:"3,keyasint"`
	At       Instant       `cbor:"4,keyasint,omitempty"` // when a renewal was sent, by the holder's clock
	Leasing  bool          `cbor:"5,keyasint,omitempty"` // the round is for a lease
	Accepted ballot        `cbor:"6,keyasint,omitzero"`
	Value    Value         `cbor:"7,keyasint,omitzero"`
	Round    uint64        `cbor:"8,keyasint,omitempty"` // the highest that the voter has promised
	Left     time.Duration `cbor:"9,keyasint,omitempty"` // for how long it goes on refusing
	Full     bool          `cbor:"10,keyasint,omitempty"`
	Entries  []entry       `cbor:"11,keyasint,omitempty"`
	More     bool          `cbor:"12,keyasint,omitempty"` // there are entries after these
}

// entry is a register on its way to new voters.
type entry struct {
	Name     string `cbor:"1,keyasint"`
	Accepted ballot `cbor:"2,keyasint"`
	Value    Value  `cbor:"3,keyasint"`
}

// overhead is about what an item or an entry takes besides its name and data.
const overhead = 160

func (e *entry) size() int { return overhead + len(e.Name) + len(e.Value.Data) }

func (it *item) size() int {
	size := overhead + len(it.Name) + len(it.Value.Data)
	for i := range it.Entries {
		size += it.Entries[i].size()
	}
	return size
}

// fitting is how many of some things go into one message: at least one.
func fitting[T any](things []T, size func(*T) int) (n int) {
	for total := 0; n < len(things) && n < itemsMax && total < messageBytes; n++ {
		total += size(&things[n])
	}
	return n
}

var decoding, _ = cbor.DecOptions{MaxArrayElements: itemsMax, MaxNestedLevels: 10, MaxMapPairs: 64}.DecMode()

func encode(v any) []byte {
	text, err := cbor.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("quorum: %T does not encode: %v", v, err)) // plain data
	}
	return text
}

func decodeMessage(data []byte) (msg message, err error) {
	if err := decoding.Unmarshal(data, &msg); err != nil {
		return msg, err
	}
	if c := &msg.Config; len(c.Voters) == 0 || len(c.Voters) > VotersMax || len(c.Next) > VotersMax || c.Era.Epoch == 0 {
		return msg, errors.New("the message names no valid set of voters")
	}
	return msg, nil
}
