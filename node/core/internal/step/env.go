// Package step holds what all parts of the core share: the time, the stored records, the
// journal of changes, and the output that is no single part's own.
package step

import (
	"errors"
	"fmt"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/clock"
	"holon/node/core/edits"
	"holon/node/core/replica"
	"holon/p2p"
)

// Instant is a point on CLOCK_BOOTTIME in nanoseconds; wall time decides nothing.
type Instant = time.Duration

// Env is the node as its parts see it. The core sets Now and Host, and empties Out and
// Journal after each Step.
type Env struct {
	Node    string
	Passive bool // it only writes what it is asked to
	Ablate  Rule

	Now, Booted Instant
	Clocks      clock.Clocks
	Host        Host
	Health      Health
	// Floating is what the network process reports. It is not part of Host, which waits for the runtime.
	Floating state.Floating

	Kinds   *state.Registry
	Records Records
	// Edits writes records. When a write returns, the part that owns its kind has decoded it,
	// so a part can read what it has just written.
	Edits   edits.Edits
	Journal Journal
	Out     Output

	failures map[failed]failure // see Failing
}

// Records is read access to the replica.
type Records interface {
	ID() crdt.ReplicaID
	Len() int
	Keys() []state.Key
	Record(state.Key) *crdt.Record
	Stored(state.Key) *replica.Stored
	Purged(crdt.UID) bool
	Vanished(key state.Key, uid crdt.UID, birth crdt.Dot) bool
	Met() bool
	Pulling() bool
	Overtaken() bool
	Behind() p2p.PeerID
	Greeting() []byte
	Aside() []replica.QuarantineView
	Held() *replica.HeldView
}

// Output is what any part may add to the Ready of a Step.
type Output struct {
	Persist []crdt.KV
	Send    []Envelope
	Facts   []Fact
	Wake    Instant
}

// Envelope is a frame to one peer, or to all if To is empty.
type Envelope struct {
	To    p2p.PeerID
	Frame []byte
	// Early frames carry nothing that has to be durable first (liveness, status):
	// a slow disk must not make a node look dead.
	Early bool
}

// Fact is something that happened, in words. The shell makes logs, metrics,
// Events and transcripts of it.
type Fact struct {
	Warning bool
	Reason  string    // CamelCase, as in a Kubernetes Event
	Message string    // a sentence
	About   state.Key // the object it is about; empty: this node
}

// Action is one write that a plan asks for. It is a value: every node computes it, and only
// the one whose turn it is applies it.
type Action interface {
	// String says what is to be written. It stays the same until somebody has written it.
	String() string
	Apply(*Env) error
}

// Say reports one finding of an audit.
type Say func(format string, args ...any)

// Why a request fails. Nothing was written.
var (
	ErrNotFound = edits.ErrNotFound
	ErrInvalid  = edits.ErrInvalid
	ErrExists   = errors.New("already exists")
	ErrConflict = errors.New("the object has been changed since it was read")
	ErrStays    = errors.New("the pod stays where it is")
	ErrBehind   = errors.New("not known here yet")
	ErrTwice    = errors.New("it must not run twice")
)

// Wake asks for a Step at t at the latest.
func (e *Env) Wake(t Instant) {
	if e.Out.Wake == 0 || t < e.Out.Wake {
		e.Out.Wake = max(t, e.Now+time.Millisecond)
	}
}

// Tell records a Fact.
func (e *Env) Tell(warning bool, about state.Key, reason, format string, args ...any) {
	e.Out.Facts = append(e.Out.Facts, Fact{Warning: warning, Reason: reason, About: about, Message: fmt.Sprintf(format, args...)})
}

// Info records a Fact that is no warning.
func (e *Env) Info(about state.Key, reason, format string, args ...any) {
	e.Tell(false, about, reason, format, args...)
}

// Warn records a Fact that is a warning.
func (e *Env) Warn(about state.Key, reason, format string, args ...any) {
	e.Tell(true, about, reason, format, args...)
}

// Persist stores a value of this node's own, which is not replicated.
func (e *Env) Persist(key string, value []byte) {
	e.Out.Persist = append(e.Out.Persist, crdt.KV{Key: key, Value: value})
}

// Send sends a frame once everything written so far is durable.
func (e *Env) Send(to p2p.PeerID, frame []byte) {
	e.Out.Send = append(e.Out.Send, Envelope{To: to, Frame: frame})
}

// SendEarly sends a frame without waiting for the disk.
func (e *Env) SendEarly(to p2p.PeerID, frame []byte) {
	e.Out.Send = append(e.Out.Send, Envelope{To: to, Frame: frame, Early: true})
}

// Set writes registers of one object.
func (e *Env) Set(key state.Key, uid crdt.UID, values map[string][]byte) error {
	return e.Edits.Write(key, func(rec *crdt.Record, w crdt.Write) (*crdt.Record, error) { return rec.Set(uid, w, values) })
}

// SetRanked writes a register in which the greater rank wins.
func (e *Env) SetRanked(key state.Key, uid crdt.UID, path string, rank uint64, value []byte) error {
	return e.Edits.Write(key, func(rec *crdt.Record, w crdt.Write) (*crdt.Record, error) {
		return rec.SetRanked(uid, w, path, rank, value)
	})
}

// Create makes an object that no user has asked for. Its UID is derived from what it is and from the write.
func (e *Env) Create(key state.Key, what string, values map[string][]byte) error {
	return e.Edits.Write(key, func(rec *crdt.Record, w crdt.Write) (*crdt.Record, error) {
		return rec.Set(state.DerivedUID(what, string(key), w.Dot.String()), w, values)
	})
}

// Remove deletes one object of a record and leaves the others.
func (e *Env) Remove(key state.Key, uid crdt.UID) error {
	return e.Edits.Write(key, func(rec *crdt.Record, w crdt.Write) (*crdt.Record, error) { return rec.Delete(uid, w) })
}

// Token identifies the present state of a stored record.
func (e *Env) Token(key state.Key) uint64 { return e.Records.Stored(key).Token() }

// Timestamp is this node's wall clock as objects show it (RFC 3339); empty if it has none.
func (e *Env) Timestamp() string { return e.Clocks.Shown(e.Now) }

// UnknownTime is shown where a timestamp is required and the node has no clock.
const UnknownTime = "1970-01-01T00:00:00Z"
