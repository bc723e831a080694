package replica

import (
	"fmt"
	"maps"
	"slices"

	"github.com/fxamacker/cbor/v2"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/frame"
	"holon/p2p"
)

// The replica's kinds of frame. Each has the body that is named after it.
const (
	kindPut    = frame.Put
	kindDigest = frame.Digest
	kindPull   = frame.Pull
	kindChunk  = frame.Chunk
	kindFloor  = frame.Floor
	kindCheck  = frame.Check
	kindGone   = frame.Gone
	kindHave   = frame.Have
	kindFetch  = frame.Fetch
	kindTree   = frame.Tree
	kindLeaves = frame.Leaves
	kindRepair = frame.Repair

	kindConfirm = frame.Confirm
	kindReceipt = frame.Receipt
)

// Bounds of what a peer may send. A frame is bounded by the mesh.
const (
	chunkBytesMax   = 256 << 10 // of records in one chunk, plus one record
	chunkRecordsMax = 4096
	putBytesMax     = p2p.BroadcastBytesMax - 1024 // room for the envelope around it
)

type packedRecord struct {
	Key    state.Key `cbor:"1,keyasint"`
	Record []byte    `cbor:"2,keyasint"`
}

type putBody struct {
	Records []packedRecord `cbor:"1,keyasint"`
}

type digestBody struct {
	Context [32]byte         `cbor:"1,keyasint"`
	Epoch   uint64           `cbor:"2,keyasint"` // of the sender's newest status
	Seq     uint64           `cbor:"3,keyasint"`
	Answer  bool             `cbor:"4,keyasint,omitempty"` // do not answer an answer
	Floor   crdt.FloorID     `cbor:"5,keyasint"`
	Root    crdt.Fingerprint `cbor:"6,keyasint"`
	Level   bool             `cbor:"7,keyasint,omitempty"` // Root may be compared
}

type pullBody struct {
	ID      uint64         `cbor:"1,keyasint"`
	Context []byte         `cbor:"2,keyasint"`
	By      crdt.ReplicaID `cbor:"3,keyasint"` // By and At: go on after this dot
	At      uint64         `cbor:"4,keyasint"`
	// Bytes bounds the records of the answer; 0: chunkBytesMax. One that is larger comes alone, unless Strict is set.
	Bytes  int  `cbor:"5,keyasint,omitempty" json:",omitempty"`
	Strict bool `cbor:"6,keyasint,omitempty" json:",omitempty"`
}

type chunkBody struct {
	ID      uint64         `cbor:"1,keyasint"`
	Records []packedRecord `cbor:"2,keyasint"`
	By      crdt.ReplicaID `cbor:"3,keyasint"` // By and At: of the last record
	At      uint64         `cbor:"4,keyasint"`
	Done    bool           `cbor:"5,keyasint,omitempty"`
	Context []byte         `cbor:"6,keyasint,omitempty"` // in the first chunk: the sender's
	Floor   []byte         `cbor:"7,keyasint,omitempty"` // in the last chunk: the sender's
}

type floorBody struct {
	Floor []byte `cbor:"1,keyasint"`
}

type checkItem struct {
	Key state.Key      `cbor:"1,keyasint"`
	UID crdt.UID       `cbor:"2,keyasint"`
	By  crdt.ReplicaID `cbor:"3,keyasint"` // By and At: its birth
	At  uint64         `cbor:"4,keyasint"`
}

type checkBody struct {
	ID    uint64      `cbor:"1,keyasint"`
	Round uint64      `cbor:"2,keyasint"`
	Items []checkItem `cbor:"3,keyasint"`
}

type goneBody struct {
	ID    uint64 `cbor:"1,keyasint"`
	Round uint64 `cbor:"2,keyasint"`
	Gone  []int  `cbor:"3,keyasint"` // indexes of Items
}

type haveBody struct {
	Records []haveRecord `cbor:"1,keyasint"`
}

type haveRecord struct {
	Key  state.Key      `cbor:"1,keyasint"`
	By   crdt.ReplicaID `cbor:"2,keyasint"` // By and At: the dot of the write
	At   uint64         `cbor:"3,keyasint"`
	Size int            `cbor:"4,keyasint"`
}

type fetchBody struct {
	Keys   []state.Key `cbor:"1,keyasint"`
	Repair bool        `cbor:"2,keyasint,omitempty"`
}

type treeBody struct {
	Context [32]byte `cbor:"1,keyasint"`
	Sums    []byte   `cbor:"2,keyasint"` // 16 bytes for each bucket
}

type leaf struct {
	Key   state.Key        `cbor:"1,keyasint"`
	Print crdt.Fingerprint `cbor:"2,keyasint"`
}

type leavesBody struct {
	Buckets []int  `cbor:"1,keyasint"`
	Leaves  []leaf `cbor:"2,keyasint"`
}

type repairBody struct {
	Records []packedRecord `cbor:"1,keyasint"`
}

type confirmBody struct {
	ID   uint64      `cbor:"1,keyasint"`
	Dots []packedDot `cbor:"2,keyasint"`
}

type packedDot struct {
	By crdt.ReplicaID `cbor:"1,keyasint"`
	At uint64         `cbor:"2,keyasint"`
}

type receiptBody struct {
	ID uint64 `cbor:"1,keyasint"`
}

var decoding, _ = cbor.DecOptions{MaxArrayElements: chunkRecordsMax, MaxNestedLevels: 6, MaxMapPairs: 64}.DecMode()

func encodeMessage(kind byte, body any) []byte {
	text, err := cbor.Marshal(body)
	if err != nil {
		panic(fmt.Sprintf("replica: %T does not encode: %v", body, err)) // plain data
	}
	return append([]byte{kind}, text...)
}

func decodeMessage(frame []byte, into any) error { return decoding.Unmarshal(frame[1:], into) }

// dispatch calls joined after each record.
func (r *Replica) dispatch(from p2p.PeerID, frame []byte, joined func()) error {
	switch frame[0] {
	case kindPut:
		return take(frame, func(body putBody) error { r.receivePut(from, body, joined); return nil })
	case kindDigest:
		return take(frame, func(body digestBody) error { r.receiveDigest(from, body); return nil })
	case kindPull:
		return take(frame, func(body pullBody) error { return r.receivePull(from, body) })
	case kindChunk:
		return take(frame, func(body chunkBody) error { return r.receiveChunk(from, body, joined) })
	case kindFloor:
		return take(frame, func(body floorBody) error { return r.receiveFloor(from, body) })
	case kindCheck:
		return take(frame, func(body checkBody) error { r.receiveCheck(from, body); return nil })
	case kindGone:
		return take(frame, func(body goneBody) error { return r.receiveGone(from, body) })
	case kindHave:
		return take(frame, func(body haveBody) error { r.receiveHave(from, body); return nil })
	case kindFetch:
		return take(frame, func(body fetchBody) error { r.receiveFetch(from, body); return nil })
	case kindTree:
		return take(frame, func(body treeBody) error { r.receiveTree(from, body); return nil })
	case kindLeaves:
		return take(frame, func(body leavesBody) error { r.receiveLeaves(from, body); return nil })
	case kindRepair:
		return take(frame, func(body repairBody) error { r.receiveRepair(from, body, joined); return nil })
	case kindConfirm:
		return take(frame, func(body confirmBody) error { r.receiveConfirm(from, body); return nil })
	case kindReceipt: // the shell takes these before they get here
		return nil
	}
	return fmt.Errorf("message kind %d is not known to this version", frame[0])
}

// take decodes a body and hands it on.
func take[T any](frame []byte, receive func(body T) error) error {
	var body T
	if err := decodeMessage(frame, &body); err != nil {
		return err
	}
	return receive(body)
}

// IsGossip reports whether others may have passed a frame on.
func IsGossip(data []byte) bool { return frame.Of(data).Gossip }

// IsChunk reports whether a frame is a part of an answer to a pull, for checkers.
func IsChunk(frame []byte) bool { return len(frame) > 0 && frame[0] == kindChunk }

// RecordsIn lists the records that a frame carries, for checkers.
func RecordsIn(frame []byte) map[state.Key][]byte {
	var records []packedRecord
	switch {
	case len(frame) == 0:
	case frame[0] == kindPut:
		var body putBody
		if decodeMessage(frame, &body) == nil {
			records = body.Records
		}
	case frame[0] == kindChunk:
		var body chunkBody
		if decodeMessage(frame, &body) == nil {
			records = body.Records
		}
	case frame[0] == kindRepair:
		var body repairBody
		if decodeMessage(frame, &body) == nil {
			records = body.Records
		}
	}
	found := make(map[state.Key][]byte, len(records))
	for _, r := range records {
		found[r.Key] = r.Record
	}
	return found
}

// PutFrame is a put of records, for checkers that forge one.
func PutFrame(records map[state.Key][]byte) []byte {
	var body putBody
	for _, key := range slices.Sorted(maps.Keys(records)) {
		body.Records = append(body.Records, packedRecord{Key: key, Record: records[key]})
	}
	return encodeMessage(kindPut, body)
}
