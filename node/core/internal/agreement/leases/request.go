package leases

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/step"
	"holon/p2p/quorum"
)

// Write is a change of a Lease. core.Mutate explains the fields.
type Write struct {
	Create, Delete bool
	UID            crdt.UID // that is meant, or that a new one gets
	Token          uint64
	Old, New       map[string][]byte
}

// request is one read or write on its way through the voters. It goes by the record as it was at the beginning: what
// arrives later may be newer than the value that the voters answer with.
type request struct {
	ls    *Leases
	key   state.Key
	write *Write // nil: it only reads
	id    uint64
	began step.Instant

	before []crdt.UID // the live objects of the record
	seen   *Lease     // the one that it shows; nil: none
	mark   mark       // of that
	loose  bool       // it has been changed without the voters

	adopted crdt.UID // as the register says, or is to say
	tried   bool     // a change was made, which may have been sent
	made    *Lease   // by the last one
	least   uint64   // the lowest Number that one had
	verdict error
}

// Read asks the voters for a Lease, which is nil if there is none.
func (ls *Leases) Read(key state.Key, done func(*Lease, error)) { ls.begin(key, nil, done) }

// Write has the voters make a change, and answers with the Lease as that has left it.
func (ls *Leases) Write(key state.Key, w *Write, done func(*Lease, error)) {
	if since, known := ls.shown[key]; w.Token != 0 && w.Token != ls.env.Token(key) && (!known || w.Token < since.token) {
		done(nil, step.ErrConflict)
		return
	}
	ls.begin(key, w, done)
}

func (ls *Leases) begin(key state.Key, w *Write, done func(*Lease, error)) {
	if view := ls.votes.View(); len(view.Voters) > 0 && !ls.votes.QuorumWithout() && ls.roster.Settled() {
		done(nil, ls.failure(key, quorum.ErrNoQuorum))
		return
	}
	ls.lastID++
	rec := ls.env.Records.Record(key)
	r := &request{ls: ls, key: key, write: w, id: ls.lastID, began: ls.env.Now, before: liveUIDs(rec)}
	if live := rec.Live(); live != nil {
		m := markOf(live)
		r.seen = &Lease{UID: live.UID, Number: m.Number, Fields: fieldsOf(live)}
		r.mark, r.loose = m, m.Sum != sumOf(live.UID, r.seen.Fields)
	}
	ls.votes.Update(string(key), r.change, func(v quorum.Value, err error) { done(r.end(v, err)) })
}

// change is the quorum.Change of the request.
func (r *request) change(v quorum.Value, sent *quorum.Value) quorum.Value {
	stored, err := decodeLease(v.Data)
	if err != nil {
		r.verdict = fmt.Errorf("the voters have a Lease that this version of holon cannot read: %w", err)
		return v
	}
	r.adopted, stored = cmp.Or(stored, &Lease{}).Adopted, stored.existing()
	now := r.reconcile(stored)
	next := now
	switch {
	case r.write == nil:
	case sent != nil && r.tried && now != nil && slices.Contains(now.Writers, r.id):
		r.verdict = nil
	case sent != nil && r.tried && !r.missed(now):
		r.verdict = r.ls.failure(r.key, quorum.ErrUnknown)
	default:
		next, r.verdict = r.apply(now)
	}
	if next == stored {
		return v
	}
	if r.adopted != (crdt.UID{}) {
		next = cmp.Or(next, &Lease{})
		next.Adopted = r.adopted
	}
	return quorum.Value{Data: next.encode()}
}

// reconcile adds to a register what has happened to the record without the voters: before the Lease needed them, while it
// did not, or by the collection of garbage.
func (r *request) reconcile(stored *Lease) *Lease {
	if stored != nil && r.ls.deleted(r.key, stored.UID) {
		stored = nil
	}
	agreed := r.mark.Number > 0 && r.mark.Origin == r.ls.origin() // a node may learn of the voters only after the request began
	switch s := r.seen; {
	case s == nil || r.ls.deleted(r.key, s.UID):
	case stored == nil && !agreed && s.UID != r.adopted:
		r.adopted = s.UID
		return &Lease{UID: s.UID, Number: s.Number + 1, Fields: s.Fields}
	case stored != nil && agreed && r.loose && stored.UID == s.UID && stored.Number == s.Number:
		return &Lease{UID: s.UID, Number: s.Number + 1, Fields: s.Fields, Writers: withWriter(stored, 0)}
	}
	return stored
}

func withWriter(l *Lease, id uint64) []uint64 {
	return append(slices.Clone(l.Writers[max(len(l.Writers)+1-writersMax, 0):]), id)
}

// createsMeetFor is how long a create that has met another one may take, and still be sure that it was not made and deleted meanwhile.
const createsMeetFor = time.Second

// missed reports whether an earlier try is known not to have taken effect.
func (r *request) missed(now *Lease) bool {
	switch same := now != nil && now.UID == r.write.UID; {
	case r.write.Create:
		return !same && r.ls.env.Now < r.began+createsMeetFor
	case r.write.Delete:
		return same
	default:
		return same && now.Number < r.least+writersMax
	}
}

// apply checks the conditions of the write, and makes it.
func (r *request) apply(now *Lease) (next *Lease, err error) {
	w := r.write
	switch {
	case w.Create && now != nil:
		return now, step.ErrExists
	case w.Create:
		next = &Lease{UID: w.UID, Number: 1, Fields: state.Changes(nil, nil, w.New), Writers: []uint64{r.id}}
	case now == nil || now.UID != w.UID && w.Token == 0:
		return now, step.ErrNotFound
	case w.Token != 0 && !r.unchanged(now):
		return now, step.ErrConflict
	case !w.Delete:
		next = &Lease{UID: now.UID, Number: now.Number + 1, Fields: changed(now.Fields, w), Writers: withWriter(now, r.id)}
	}
	if err := next.fits(); err != nil {
		return now, err
	}
	if next != nil && (!r.tried || next.Number < r.least) {
		r.least = next.Number
	}
	r.tried, r.made = true, next
	return next, nil
}

// unchanged reports whether a Lease is what the client saw. Its number is one higher if the voters have only now been given it.
func (r *request) unchanged(now *Lease) bool {
	s := r.seen
	return s != nil && now.UID == s.UID && now.Number <= s.Number+1 && maps.EqualFunc(now.Fields, s.Fields, bytes.Equal)
}

func changed(fields map[string][]byte, w *Write) map[string][]byte {
	have := make(map[string]crdt.Register, len(fields))
	for path, value := range fields {
		have[path] = crdt.Register{Value: value}
	}
	next := maps.Clone(fields)
	maps.Copy(next, state.Changes(have, w.Old, w.New))
	maps.DeleteFunc(next, func(_ string, value []byte) bool { return value == nil })
	return next
}

// end mirrors what was chosen, and answers.
func (r *request) end(v quorum.Value, err error) (*Lease, error) {
	ls := r.ls
	if err != nil {
		if !r.tried && errors.Is(err, quorum.ErrUnknown) {
			err = quorum.ErrNoQuorum // only the record was on its way to the voters
		}
		return nil, ls.failure(r.key, err)
	}
	chosen, err := decodeLease(v.Data)
	if err != nil {
		return nil, r.verdict
	}
	chosen = chosen.existing()
	for _, uid := range r.before {
		if (chosen == nil || uid != chosen.UID) && !ls.env.Records.Record(r.key).Gone(uid) {
			err = ls.env.Remove(r.key, uid)
		}
	}
	if chosen != nil && err == nil {
		ls.mirror(r.key, chosen, true)
		err = gc.Release(ls.env, r.key)
	}
	if err != nil {
		ls.env.Warn(r.key, "NotWritten", "lists and watches still show this lock: %v", err)
	}
	if r.write != nil {
		return r.made, r.verdict
	}
	return chosen, nil
}
