package referee

import (
	"fmt"

	"github.com/fxamacker/cbor/v2"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/frame"
	"holon/node/core/internal/step"
	"holon/p2p"
)

// kind is what a note says. These numbers are on the wire.
type kind uint8

const (
	asking  kind = iota + 1 // node -> referee: "may I write?"
	waiting                 // referee -> node: "you are in line"
	granted                 // referee -> node: "now"; answered by done
	pulling                 // referee -> node: "what do you have?"; answered by done
	done                    // node -> referee
)

// note is one line of a Turns frame. It has the sender's record unless the receiver is known to have the same.
type note struct {
	Kind   kind             `cbor:"1,keyasint"`
	Key    state.Key        `cbor:"2,keyasint"`
	ID     uint64           `cbor:"3,keyasint"`
	Print  crdt.Fingerprint `cbor:"4,keyasint,omitzero"` // of the sender's record
	Record []byte           `cbor:"5,keyasint,omitempty"`
	Voids  bool             `cbor:"6,keyasint,omitempty"` // pulling: the ID is that of a turn, which is over
}

// Bounds of a frame, which ends with the note that takes it beyond frameBytes.
const (
	notesMax   = 1024
	frameBytes = 256 << 10
)

var decoding, _ = cbor.DecOptions{MaxArrayElements: notesMax, MaxNestedLevels: 4, MaxMapPairs: 16}.DecMode()

func (rf *Referee) withRecord(to p2p.PeerID, n note, theirs crdt.Fingerprint) note {
	if stored := rf.env.Records.Stored(n.Key); to != rf.cfg.Peer && stored != nil && stored.Fingerprint() != theirs {
		n.Record = stored.Encoded()
	}
	return n
}

func (rf *Referee) send(to p2p.PeerID, n note) { rf.outbox[to] = append(rf.outbox[to], n) }

func decodeNotes(data []byte) (notes []note, err error) {
	if err := decoding.Unmarshal(data[1:], &notes); err != nil {
		return nil, err
	}
	for i := range notes {
		if err := notes[i].Key.Validate(); err != nil {
			return nil, err
		}
	}
	return notes, nil
}

func encodeNotes(notes []note) []byte {
	text, err := cbor.Marshal(notes)
	if err != nil {
		panic(fmt.Sprintf("referee: notes do not encode: %v", err)) // plain data
	}
	return append([]byte{frame.Turns}, text...)
}

// Receive takes a Turns frame.
func (rf *Referee) Receive(from p2p.PeerID, data []byte) error {
	notes, err := decodeNotes(data)
	for i := range notes {
		rf.handle(from, &notes[i])
	}
	rf.drain()
	return err
}

func (rf *Referee) handle(from p2p.PeerID, n *note) {
	if n.Record != nil {
		rf.cfg.Join(from, n.Key, n.Record)
	}
	switch n.Kind {
	case asking:
		rf.asked(from, n)
	case done:
		rf.returned(from, n)
	case waiting, granted, pulling:
		rf.answered(from, n)
	}
}

// drain delivers what this node has sent to itself.
func (rf *Referee) drain() {
	self := rf.cfg.Peer
	for len(rf.outbox[self]) > 0 {
		n := rf.outbox[self][0]
		rf.outbox[self] = rf.outbox[self][1:]
		rf.handle(self, &n)
	}
	delete(rf.outbox, self)
}

// Sending reports whether Spread has something.
func (rf *Referee) Sending() bool { return len(rf.outbox) > 0 }

// Spread returns the frames since the last call. They leave once all that was written so far is durable.
func (rf *Referee) Spread() (sent []step.Envelope) {
	for _, to := range step.SortedKeys(rf.outbox) {
		for notes := rf.outbox[to]; len(notes) > 0; {
			n := 0
			for size := 0; n < len(notes) && n < notesMax && size < frameBytes; n++ {
				size += len(notes[n].Key) + len(notes[n].Record)
			}
			sent, notes = append(sent, step.Envelope{To: to, Frame: encodeNotes(notes[:n])}), notes[n:]
		}
	}
	clear(rf.outbox)
	return sent
}
