package replica

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/p2p"
)

// Instant is a point on a clock that never runs backwards, in nanoseconds.
type Instant = time.Duration

// Config is who a replica is and how it behaves.
type Config struct {
	ID    crdt.ReplicaID // names this database
	Epoch uint64         // of this boot
	// Doubt says why the database may have been rolled back or copied; empty: it was not. Then ID
	// is a fresh one, and Former is the one before: writes that it issued may be missing here, so
	// its reserved counters are not claimed.
	Doubt  string
	Former crdt.ReplicaID
	Seed   uint64
	// AbsentAfter is how long a member that is not heard of counts for the purge floor. 0: 7 days.
	AbsentAfter time.Duration
	// FloorEvery is the pace at which the purge floor is raised. 0: 1 min.
	FloorEvery time.Duration
	// Patience is how long a peer that is connected may send nothing of an answer, before it is asked anew. At least 9 s.
	Patience time.Duration
	// Sparing replicas send few digests while nothing changes, however small the cluster is.
	Sparing bool
	// Passive replicas offer nothing of what they write to anybody.
	Passive bool
	// Ablate switches one rule off, for tests that show that it is needed.
	Ablate string
}

// The rules that can be switched off. StaleRule: whoever is behind a peer's floor asks what was
// deleted before it claims that peer's context. IngestRule: an object that is not here though the
// context has its birth is not taken in. ReplicaRule: a database that was lost or rolled back gets
// another replica ID.
const (
	StaleRule   = "stale"
	IngestRule  = "ingest"
	ReplicaRule = "replica"
)

// Replica is the records of the cluster as one node has them.
type Replica struct {
	cfg    Config
	peers  Peers
	now    Instant
	booted Instant
	out    Output

	store    store
	sync     syncer
	floors   floors
	aside    quarantine
	departed departed
	limits   limits
	owed     map[p2p.PeerID][]confirmBody // receipts, with the dots that are not here yet
	count    Counters
}

// Peers is what a replica asks about the members. It keeps none of the answers.
type Peers interface {
	// Speaks reports whether a peer answers, as far as is known; Partners are all who do,
	// sorted.
	Speaks(p2p.PeerID) bool
	Partners() []p2p.PeerID
	// InReach are the live members but this one, sorted.
	InReach() []p2p.PeerID
	// Keepers are the members but this one without whom nothing is purged.
	Keepers() []p2p.PeerID
	// Gone reports whether what only that peer knew may be known to nobody any more.
	Gone(p2p.PeerID) bool
	// Admitted is the write that made a peer a member; zero: not known.
	Admitted(p2p.PeerID) crdt.Dot
	// Alone reports whether there has never been another member.
	Alone() bool
	// Turn is the place of this node among the live ones: who does first what any could do.
	Turn() int
	// Status is the version of this node's status, which its digests tell.
	Status() (epoch, seq uint64)
}

// Output is what follows from an event. Persist has to be durable before anything else of
// it is shown or sent.
type Output struct {
	Persist []crdt.KV
	Heard   []Heard
	Changed []Changed
	Merged  []Merged
	// Claimed says that all a peer had is here: what is missing now may be known to be gone.
	Claimed bool
	Send    []Envelope
	Facts   []Fact
	Refused []error // what was wrong with the frame that was received
	Wake    Instant // when Tick is due at the latest; 0: no matter
}

// Envelope is a frame to one peer.
type Envelope struct {
	To    p2p.PeerID
	Frame []byte
}

// Fact is something that happened, in words.
type Fact struct {
	Warning bool
	Reason  string    // CamelCase, as in a Kubernetes Event
	Message string    // a sentence
	About   state.Key // the object it is about; empty: this node
}

// Heard is what a peer said that it has: records, or the version of its status that it
// told last. Context may change with the next event.
type Heard struct {
	Peer       p2p.PeerID
	Context    *crdt.Context
	Epoch, Seq uint64
}

// Changed is a record that has changed. Before is what it was, Whole what it became and Record what
// a purge has left of that; nil if nothing is left.
type Changed struct {
	Key                   state.Key
	Before, Whole, Record *crdt.Record
	Stored                *Stored // nil if nothing is left
	Token                 uint64
}

// Merged is a record of a peer that was joined with the one here.
type Merged struct {
	Key                  state.Key
	Ours, Theirs, Joined *crdt.Record
}

// Load calls f for every stored pair whose key starts with prefix.
type Load = func(prefix string, f func(key string, value []byte) error) error

// New makes a replica from what its disk holds. each is shown every record as it is read.
func New(cfg Config, now Instant, peers Peers, load Load, each func(state.Key, *crdt.Record)) (*Replica, Output, error) {
	cfg.AbsentAfter, cfg.FloorEvery = cmp.Or(cfg.AbsentAfter, absentAfter), cmp.Or(cfg.FloorEvery, floorEvery)
	r := &Replica{cfg: cfg, peers: peers, now: now, booted: now, owed: map[p2p.PeerID][]confirmBody{}}
	r.sync, r.floors, r.limits, r.departed = newSyncer(cfg.Seed), newFloors(), newLimits(), newDeparted()
	if err := r.departed.load(load); err != nil {
		return nil, Output{}, fmt.Errorf("load what was purged: %w", err)
	}
	if err := r.loadQuarantine(load); err != nil {
		return nil, Output{}, fmt.Errorf("load what was put aside: %w", err)
	}
	if err := r.loadStore(load, each); err != nil {
		return nil, Output{}, err
	}
	return r, r.end(), nil
}

// Write changes one record with a new dot of this replica; Spread offers it to the peers. change
// gets the present record and must use the write given.
func (r *Replica) Write(now Instant, key state.Key, change func(rec *crdt.Record, w crdt.Write) (*crdt.Record, error)) (Output, error) {
	r.begin(now)
	err := r.write(key, change)
	return r.end(), err
}

// Receive takes a frame of a member, and each record in it by itself: what the owner writes on
// account of one comes before the next. Whoever stops before the end gets the rest with the next event.
func (r *Replica) Receive(now Instant, from p2p.PeerID, frame []byte) iter.Seq[Output] {
	return func(yield func(Output) bool) {
		r.begin(now)
		more := true
		err := r.dispatch(from, frame, func() {
			if more {
				more = yield(r.end())
			}
		})
		if err != nil {
			r.out.Refused = append(r.out.Refused, err)
		}
		if more {
			yield(r.end())
		}
	}
}

// Greeting is the frame that tells a peer what is here.
func (r *Replica) Greeting() []byte { return encodeMessage(kindDigest, r.digestFor(false)) }

// Tick does what is due.
func (r *Replica) Tick(now Instant) Output {
	r.begin(now)
	r.claimVoid()
	r.tickSync()
	r.tickFloor()
	r.tickQuarantine()
	r.tickReceipts()
	return r.end()
}

// Save persists what is known of the records, if that is due. It comes last in a batch.
func (r *Replica) Save(now Instant) Output {
	r.begin(now)
	r.persistMarks()
	return r.end()
}

// Keys lists the keys of all records, sorted. It is shared: read only.
func (r *Replica) Keys() []state.Key { return r.store.keys() }

// Len is how many records there are; All gives them in no order.
func (r *Replica) Len() int                           { return len(r.store.entries) }
func (r *Replica) All() iter.Seq2[state.Key, *Stored] { return maps.All(r.store.entries) }

// Record decodes a record; nil if there is none. It is shared: read only.
func (r *Replica) Record(key state.Key) *crdt.Record { return r.store.record(key) }

// Stored is a record as it is stored; nil if there is none.
func (r *Replica) Stored(key state.Key) *Stored { return r.store.entries[key] }

// Purged reports whether an object is among the last that were deleted and purged here.
func (r *Replica) Purged(uid crdt.UID) bool { return r.departed.known[uid] }

// Vanished reports whether an object was here, by its birth, and nothing is left of it: by I2 it was
// deleted and purged.
func (r *Replica) Vanished(key state.Key, uid crdt.UID, birth crdt.Dot) bool {
	if !r.store.context.Has(birth) {
		return false
	}
	rec := r.store.record(key)
	return rec == nil || rec.Objects[uid] == nil
}

// Met reports whether all that some peer had was known here at a time since boot; Pulling, whether a
// peer is telling right now what is missing.
func (r *Replica) Met() bool     { return r.sync.done > 0 }
func (r *Replica) Pulling() bool { return len(r.sync.pulls) > 0 }

// Overtaken reports whether a write has arrived before an earlier one of the same node.
func (r *Replica) Overtaken() bool { return r.store.context.HasGaps() }

// Confirm lets the sync go on that waits for a person.
func (r *Replica) Confirm(now Instant) (Output, error) {
	r.begin(now)
	err := r.confirmSync()
	return r.end(), err
}

// begin opens every event. Time never runs backwards here.
func (r *Replica) begin(now Instant) { r.now = max(r.now, now) }

func (r *Replica) end() Output {
	out := r.out
	r.out = Output{}
	return out
}

func (r *Replica) wake(t Instant) {
	if r.out.Wake == 0 || t < r.out.Wake {
		r.out.Wake = max(t, r.now+time.Millisecond)
	}
}

func (r *Replica) persist(key string, value []byte) {
	r.out.Persist = append(r.out.Persist, crdt.KV{Key: key, Value: value})
}

func (r *Replica) send(to p2p.PeerID, kind byte, body any) {
	r.out.Send = append(r.out.Send, Envelope{To: to, Frame: encodeMessage(kind, body)})
}

func (r *Replica) fact(warning bool, about state.Key, reason, format string, args ...any) {
	r.out.Facts = append(r.out.Facts, Fact{Warning: warning, Reason: reason, About: about, Message: fmt.Sprintf(format, args...)})
}
