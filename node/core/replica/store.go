package replica

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/fxamacker/cbor/v2"

	"holon/crdt"
	"holon/crdt/state"
)

// Keys of what the store keeps on disk. The shell adds its own under "n/".
const (
	diskRecords = "r/" // + key: an encoded record
	diskContext = "m/context"
	diskHigh    = "m/high"
	diskFloor   = "m/floor"
	diskMet     = "m/met"    // see identity
	diskUptime  = "m/uptime" // see quarantine
	diskAside   = "x/"       // + boot and number, key: what was put aside
)

// contextEvery bounds how often the context is written again: forgetting
// coverage is safe (I5), so it may lag.
const contextEvery = 2 * 1e9 // nanoseconds

// store holds the records and the accounting of their dots:
//
//	I1  every dot of a record's vector is in the context
//	I2  a dot in the context is contained in some record here, or was purged
//	I4  a dot is issued at most once: counters are reserved in blocks on disk
type store struct {
	entries map[state.Key]*Stored
	recent  recent
	order   []state.Key // sorted, nil when stale
	dots    crdt.DotIndex
	graves  map[state.Key]bool // records with tombstones, or with nothing but dots
	context crdt.Context
	high    crdt.HighWater
	own     identity
	tree    tree
	token   uint64
	scratch []byte // room to encode in

	outbox    outbox
	contextAt Instant  // when the context went to disk last
	contextOf [32]byte // hash of the context on disk
	dirty     bool     // the context differs from the one on disk
	saving    bool     // this batch has records, so the context would cost no sync of its own
	alongAt   Instant  // when it last went along with some
	renewals  renewals
}

// Stored is one state of a record, encoded. It never changes, so whoever shows it
// to readers may share it.
type Stored struct {
	encoded []byte
	print   crdt.Fingerprint
	token   uint64
}

// recent is the one record that is held decoded: an event that changes a record
// reads it several times.
type recent struct {
	stored *Stored
	record *crdt.Record
}

// Record decodes the record; its values are parts of what is stored. What is
// stored was decoded before, so it decodes.
func (e *Stored) Record() *crdt.Record {
	rec, err := crdt.View(e.encoded)
	if err != nil {
		panic(fmt.Sprintf("replica: a stored record does not decode: %v", err))
	}
	return rec
}

// Encoded is the record as it is on disk and on the wire. It is shared: read only.
func (e *Stored) Encoded() []byte { return e.encoded }

// Token names this state of the record, in this process only; 0 for none.
func (e *Stored) Token() uint64 {
	if e == nil {
		return 0
	}
	return e.token
}

// Fingerprint is that of the live objects; zero for none.
func (e *Stored) Fingerprint() crdt.Fingerprint {
	if e == nil {
		return crdt.Fingerprint{}
	}
	return e.print
}

func (e *Stored) vector() crdt.Vector { return crdt.ViewVector(e.encoded) }

func (s *store) keys() []state.Key {
	if s.order == nil {
		s.order = slices.Sorted(maps.Keys(s.entries))
	}
	return s.order
}

// record decodes a stored record; nil if there is none.
func (s *store) record(key state.Key) *crdt.Record {
	e := s.entries[key]
	if e == nil {
		return nil
	}
	if s.recent.stored != e {
		s.recent = recent{e, e.Record()}
	}
	return s.recent.record
}

func (r *Replica) loadStore(load Load, each func(state.Key, *crdt.Record)) error {
	s := &r.store
	s.entries, s.graves = map[state.Key]*Stored{}, map[state.Key]bool{}
	err := load("m/", func(key string, value []byte) (err error) {
		switch key {
		case diskContext:
			s.context, err = crdt.DecodeContext(value)
		case diskHigh:
			var marks crdt.Marks
			err = cbor.Unmarshal(value, &marks)
			s.high = crdt.Resume(marks)
		case diskFloor:
			var floor crdt.Floor
			if floor, err = crdt.DecodeFloor(value); err == nil {
				r.floors.set(floor)
			}
		case diskMet:
			s.own.marked = true
			s.own.met, err = decodeNumber(value)
		case diskUptime:
			var before uint64
			before, err = decodeNumber(value)
			r.aside.before = time.Duration(before)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("load marks: %w", err)
	}
	err = load(diskRecords, func(key string, value []byte) error {
		value = bytes.Clone(value)
		rec, err := crdt.View(value)
		if err != nil {
			return fmt.Errorf("record %s: %w", key, err)
		}
		at := state.Key(key[len(diskRecords):])
		s.put(at, rec, value)
		s.dirty = true
		each(at, rec)
		s.high.Witness(rec.Time())
		return nil
	})
	if err != nil {
		return fmt.Errorf("load records: %w", err)
	}
	r.loadIdentity()
	return nil
}

func encodeNumber(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

func decodeNumber(value []byte) (uint64, error) {
	if len(value) != 8 {
		return 0, fmt.Errorf("a number of %d bytes", len(value))
	}
	return binary.BigEndian.Uint64(value), nil
}

// put stores a record in memory and claims its dots.
func (s *store) put(key state.Key, rec *crdt.Record, encoded []byte) *Stored {
	s.token++
	before := s.entries[key]
	if before == nil {
		s.order = nil
		before = &Stored{}
	}
	e := &Stored{encoded: encoded, print: rec.Fingerprint(string(key)), token: s.token}
	s.entries[key], s.recent = e, recent{e, rec}
	s.dots.Move(string(key), before.vector(), rec.Vector)
	s.tree.move(key, before.print, e.print)
	s.bury(key, rec)
	s.context.AddVector(rec.Vector)
	return e
}

// bury keeps the list of records that may be purged one day.
func (s *store) bury(key state.Key, rec *crdt.Record) {
	if rec.Graves() > 0 || len(rec.Objects) == 0 {
		s.graves[key] = true
	} else {
		delete(s.graves, key)
	}
}

// drop forgets a record of which nothing is left.
func (s *store) drop(key state.Key) {
	s.token++
	e := s.entries[key]
	s.dots.Move(string(key), e.vector(), nil)
	s.tree.move(key, e.print, crdt.Fingerprint{})
	delete(s.entries, key)
	delete(s.graves, key)
	s.order = nil
}

// commit makes a changed record durable and visible, and everything that
// follows from it. What may be purged of it, is.
func (r *Replica) commit(key state.Key, rec *crdt.Record) {
	r.replace(key, rec)
	r.saveRecord(key)
}

// saveRecord persists a record as it is now, or that it is gone.
func (r *Replica) saveRecord(key state.Key) {
	var encoded []byte
	if e := r.store.entries[key]; e != nil {
		encoded = e.encoded
	}
	r.persist(diskRecords+string(key), encoded)
	r.store.dirty, r.store.saving = true, true
	delete(r.store.renewals.unsaved, key)
}

// replace is commit without the disk.
func (r *Replica) replace(key state.Key, rec *crdt.Record) {
	before, whole := r.store.record(key), rec
	rec = rec.Purge(r.purgeable)
	r.depart(before, whole) // a peer that has purged a tombstone first takes it away with its record
	r.depart(whole, rec)
	r.count.Purged += len(whole.Objects) - len(rec.Objects)
	r.store.scratch = rec.AppendTo(r.store.scratch[:0])
	encoded := bytes.Clone(r.store.scratch) // as small as can be: it stays in memory
	e := r.store.put(key, rec, encoded)
	changed := Changed{Key: key, Before: before, Whole: whole, Record: rec, Token: e.token, Stored: e}
	if rec.Spent(r.purgeable) {
		r.store.drop(key)
		changed.Record, changed.Stored = nil, nil
	}
	r.out.Changed = append(r.out.Changed, changed)
}

// write changes one record with a new dot of this replica; Spread offers it to the
// peers. change gets the present record and must use the write given.
func (r *Replica) write(key state.Key, change func(rec *crdt.Record, w crdt.Write) (*crdt.Record, error)) error {
	old := r.store.record(key)
	high := r.store.high
	if high.Left() == 0 {
		var marks crdt.Marks
		high, marks = high.Reserve()
		r.out.Persist = append(r.out.Persist, EncodeReserved(marks))
	}
	w, ok := high.Next(r.store.own.replica)
	if !ok {
		return errExhausted
	}
	rec, err := change(old, w)
	if err != nil {
		return err // the dot was never used
	}
	r.store.high = high
	r.store.own.last = w.Dot.Counter
	r.commit(key, rec)
	if !r.cfg.Passive {
		r.store.outbox.add(key, w.Dot)
	}
	return nil
}

// errExhausted cannot happen in the life of a cluster: 63 bits of counters.
var errExhausted = errors.New("this database has run out of IDs for writes: join again with an empty data directory")

// Reserved is the highest counter that a batch reserves, for a shell that keeps
// it outside the store too; false if it reserves none.
func Reserved(batch []crdt.KV) (counter uint64, reserves bool) {
	for _, kv := range batch {
		var marks crdt.Marks
		if kv.Key == diskHigh && cbor.Unmarshal(kv.Value, &marks) == nil {
			counter, reserves = max(counter, marks.Counter), true
		}
	}
	return counter, reserves
}

// Disown is what a shell deletes in the batch that makes a replica ID fresh:
// claims that a rolled-back or damaged database cannot stand by. Forgetting them
// is safe (I5); the records that are here are claimed again by New.
func Disown() []crdt.KV { return []crdt.KV{{Key: diskContext}, {Key: diskFloor}} }

// EncodeReserved is the pair that reserves marks, as Reserved reads it.
func EncodeReserved(m crdt.Marks) crdt.KV { return crdt.KV{Key: diskHigh, Value: encodeMarks(m)} }

func encodeMarks(m crdt.Marks) []byte {
	text, err := cbor.Marshal(m)
	if err != nil {
		panic(fmt.Sprintf("replica: marks do not encode: %v", err)) // two numbers
	}
	return text
}

// errJump refuses a Lamport time that no honest peer can have reached.
var errJump = errors.New("the object's change counter is implausibly far ahead of this node's")

// timeJumpMax is how far a peer may be ahead: more writes than a cluster makes
// in years.
const timeJumpMax = 1 << 40

// join takes a record of a peer, without what was deleted and purged here.
func (r *Replica) join(p packedRecord) error { return r.take(p, false) }

// take is join, or for a repair the plain union with what was sent.
func (r *Replica) take(p packedRecord, repair bool) error {
	if err := p.Key.Validate(); err != nil {
		return err
	}
	theirs, err := crdt.View(p.Record) // of this message alone
	if err != nil {
		return fmt.Errorf("record %s: %w", p.Key, err)
	}
	if theirs.Time() > r.store.high.Time()+timeJumpMax {
		return fmt.Errorf("record %s: %w", p.Key, errJump)
	}
	ours := r.store.record(p.Key)
	if r.suspectRecord(ours, theirs) {
		ours = r.store.record(p.Key) // under another replica ID now
	}
	r.store.high.Witness(theirs.Time())
	merge := crdt.Join
	if repair || state.Lasting(p.Key) {
		merge = crdt.Union
	} else if r.cfg.Ablate != IngestRule {
		var purged []crdt.UID
		theirs, purged = theirs.Sift(ours, r.store.context.Has)
		r.count.Sifted += len(purged)
	}
	joined := merge(ours, theirs)
	if ours != nil && joined == ours || ours == nil && joined.Spent(r.purgeable) {
		return nil
	}
	r.setAside(p.Key, ours, joined)
	if repair {
		r.count.Repaired++
	}
	if r.replace(p.Key, joined); !repair && state.Renewed(p.Key, ours, r.store.record(p.Key)) {
		r.saveLater(p.Key)
	} else {
		r.saveRecord(p.Key)
	}
	r.sendBack(p.Key, joined)
	if ours != nil {
		r.out.Merged = append(r.out.Merged, Merged{Key: p.Key, Ours: ours, Theirs: theirs, Joined: joined})
	}
	return nil
}

// setAside keeps live objects that a peer's record shows to have been purged.
func (r *Replica) setAside(key state.Key, before, after *crdt.Record) {
	var lost []crdt.UID
	if before != nil {
		for uid, o := range before.Objects {
			if o.Dead == nil && after.Objects[uid] == nil {
				lost = append(lost, uid)
			}
		}
	}
	if len(lost) > 0 {
		r.count.Superseded += len(lost)
		r.quarantine(key, before.Only(lost).Encode(), "deleted for good on another node")
	}
}

// persistMarks writes the context along with other things, or by itself when it
// has been dirty for long enough.
func (r *Replica) persistMarks() {
	s := &r.store
	r.tickRenewals()
	along := s.saving && r.now >= s.alongAt+contextEvery/2
	if s.saving = false; along {
		s.alongAt = r.now
	}
	switch due := s.contextAt + contextEvery; {
	case !s.dirty:
	case along || r.now >= due || s.contextAt == 0:
		r.saveContext()
		s.saving = false
	default:
		r.wake(due)
	}
}

func (r *Replica) saveContext() {
	s := &r.store
	r.saveRenewals() // first, or the context on disk would claim what no record there has (I2)
	s.dirty, s.contextAt = false, r.now
	if h := s.context.Hash(); h != s.contextOf {
		s.contextOf = h
		r.persist(diskContext, s.context.Encode())
	}
}
