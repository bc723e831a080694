package leases

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/fxamacker/cbor/v2"

	"holon/crdt"
	"holon/crdt/state"
	"holon/p2p/quorum"
)

// Lease is the data of a register.
type Lease struct {
	UID    crdt.UID          `cbor:"1,keyasint"`
	Number uint64            `cbor:"2,keyasint"` // counts the writes of the UID
	Fields map[string][]byte `cbor:"3,keyasint"` // its registers
	// Writers are the IDs of the last writes, by which a node that has to try again finds whether its first try took effect.
	Writers []uint64 `cbor:"4,keyasint,omitempty"`
	// Adopted is the Lease that the voters have taken over from a record. It stays when that is deleted, and is then all that the
	// register has, so that a node whose record lags cannot bring it back.
	Adopted crdt.UID `cbor:"5,keyasint,omitzero"`
}

// existing is nil for a register that only remembers what it has adopted.
func (l *Lease) existing() *Lease {
	if l == nil || l.Number == 0 {
		return nil
	}
	return l
}

const (
	writersMax   = 16
	adoptedBytes = 2 + len(crdt.UID{}) // that the field adds
)

var encoding, _ = cbor.CoreDetEncOptions().EncMode()

func (l *Lease) encode() []byte {
	if l == nil {
		return nil
	}
	text, err := encoding.Marshal(l)
	if err != nil {
		panic(fmt.Sprintf("leases: a Lease does not encode: %v", err)) // plain data
	}
	return text
}

// fits fails if the voters, or the record that mirrors them, have no room for a value.
func (l *Lease) fits() error {
	if size := len(l.encode()) + adoptedBytes; size > quorum.DataBytesMax {
		return fmt.Errorf("a lock of %d bytes, at most %d: %w", size, quorum.DataBytesMax, crdt.ErrTooLarge)
	}
	if l != nil && len(l.Fields) > state.FieldsMax {
		return fmt.Errorf("a lock with %d fields, at most %d: %w", len(l.Fields), state.FieldsMax, crdt.ErrTooLarge)
	}
	return nil
}

func decodeLease(data []byte) (l *Lease, err error) {
	if len(data) > 0 {
		err = cbor.Unmarshal(data, &l)
	}
	return l, err
}

// mark is the register state.AgreedPath of a record: which value it mirrors.
type mark struct {
	Origin uint64 `json:"origin,string"` // of the voters; see quorum.Era
	Number uint64 `json:"number"`
	Sum    uint64 `json:"sum,string"` // of the fields, which have another one once they were changed without the voters
}

func markOf(o *crdt.Object) (m mark) {
	if json.Unmarshal(o.Registers[state.AgreedPath].Value, &m) != nil {
		return mark{}
	}
	return m
}

func fieldsOf(o *crdt.Object) map[string][]byte {
	fields := map[string][]byte{}
	for path, g := range o.Registers {
		if g.Value != nil && !state.Hidden(path) {
			fields[path] = bytes.Clone(g.Value)
		}
	}
	return fields
}

func sumOf(uid crdt.UID, fields map[string][]byte) uint64 {
	sum := sha256.Sum256((&Lease{UID: uid, Fields: fields}).encode())
	return binary.BigEndian.Uint64(sum[:])
}

func liveUIDs(rec *crdt.Record) (uids []crdt.UID) {
	if rec != nil {
		uids = slices.DeleteFunc(slices.SortedFunc(maps.Keys(rec.Objects), crdt.UID.Compare), rec.Gone)
	}
	return uids
}

func (ls *Leases) deleted(key state.Key, uid crdt.UID) bool {
	return ls.env.Records.Record(key).Buried(uid) || ls.env.Records.Purged(uid)
}

// mirror writes a chosen value into the record, unless that has a later one. With mend it also undoes what was changed without
// the voters. It writes every field, so that the mirrors of two nodes do not mix.
func (ls *Leases) mirror(key state.Key, l *Lease, mend bool) {
	values, next := maps.Clone(l.Fields), mark{ls.origin(), l.Number, sumOf(l.UID, l.Fields)}
	if rec := ls.env.Records.Record(key); !rec.Gone(l.UID) {
		o := rec.Objects[l.UID]
		was, fields := markOf(o), fieldsOf(o)
		if was.Origin == next.Origin && (was.Number > l.Number || was.Number == l.Number && (!mend || sumOf(l.UID, fields) == next.Sum)) {
			return
		}
		for path := range fields {
			values[path] = l.Fields[path]
		}
	} else if ls.deleted(key, l.UID) {
		return
	}
	values[state.AgreedPath] = state.EncodeRegister(next)
	if err := ls.env.Set(key, l.UID, values); err != nil {
		ls.env.Warn(key, "NotWritten", "lists and watches show an older state of this lock: %v", err)
	}
}
