// Package edits says what is written to an object when a user edits it, settles one of its
// conflicts or has it compacted, and when a merge has brought together what does not fit. It
// knows the rules of objects, and not what a cluster does by them: that it asks of a Book.
package edits

import (
	"errors"

	"holon/crdt"
	"holon/crdt/state"
)

// Book is where the objects are written down.
type Book interface {
	// Record is what is there under a key; nil: nothing.
	Record(key state.Key) *crdt.Record
	// Write changes one record. change gets the present one and must use the write given.
	Write(key state.Key, change func(rec *crdt.Record, w crdt.Write) (*crdt.Record, error)) error
	// Replica is the ID that is written under.
	Replica() crdt.ReplicaID
	// Author names the node that writes under an ID.
	Author(replica crdt.ReplicaID) string
	// Due adds to an edit of an object's spec what follows from it for what is due by that.
	Due(key state.Key, live *crdt.Object, delta map[string][]byte)
	// Await adds to an edit whether the object has to wait for members to be updated.
	Await(key state.Key, live *crdt.Object, delta map[string][]byte) error
	// Tell says what happened to an object.
	Tell(warning bool, about state.Key, reason, format string, args ...any)
}

// Edits are those of a Book.
type Edits struct{ Book }

// kinds are the built-in ones, unless the Book has a method that names others.
func (e Edits) kinds() *state.Registry {
	if b, ok := e.Book.(interface{ Kinds() *state.Registry }); ok {
		return b.Kinds()
	}
	return state.Builtin()
}

// kindOf is the row of some objects of a key, also if they are custom ones whose kind is not known here.
func (e Edits) kindOf(key state.Key, objects ...*crdt.Object) *state.Kind {
	return e.kinds().OfObjects(key, objects...)
}

// Why an edit fails. Nothing was written.
var (
	ErrNotFound = errors.New("not found")
	ErrInvalid  = errors.New("invalid")
)

func (e Edits) set(key state.Key, uid crdt.UID, values map[string][]byte) error {
	return e.Write(key, func(rec *crdt.Record, w crdt.Write) (*crdt.Record, error) { return e.setIn(key, rec, uid, w, values) })
}

// setIn lets the fields overflow for which the object has no register left. Locks are also read register by register.
func (e Edits) setIn(key state.Key, rec *crdt.Record, uid crdt.UID, w crdt.Write, values map[string][]byte) (*crdt.Record, error) {
	var o *crdt.Object
	registers := len(values)
	if !rec.Gone(uid) {
		o = rec.Objects[uid]
		registers += len(o.Registers)
	}
	lock := key.Resource() == state.Leases || values[state.AgreedPath] != nil
	if state.Overflows(o) || registers > state.FieldsMax && !key.Internal() && !lock && e.understood(state.ExtensionsLevel) {
		var err error
		if values, err = state.Overflow(o, values); err != nil {
			return nil, err
		}
	}
	return rec.Set(uid, w, values)
}

// understood reports whether the Book knows that all members have a level.
func (e Edits) understood(level int) bool {
	b, ok := e.Book.(interface{ Understood(level int) bool })
	return ok && b.Understood(level)
}

func (e Edits) remove(key state.Key, uid crdt.UID) error {
	return e.Write(key, func(rec *crdt.Record, w crdt.Write) (*crdt.Record, error) { return rec.Delete(uid, w) })
}

// Bury deletes every live object of a record.
func (e Edits) Bury(key state.Key) error {
	for {
		live := e.Record(key).Live()
		if live == nil {
			return nil
		}
		if err := e.remove(key, live.UID); err != nil {
			return err
		}
	}
}
