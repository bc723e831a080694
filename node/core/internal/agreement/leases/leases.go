// Package leases keeps locks in quorum registers: Leases, and the ConfigMaps and Endpoints that programs use as such.
// Their records only mirror what the voters have chosen, for lists and watches: a write that was refused never gets into one.
package leases

import (
	"errors"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/agreement/referee"
	"holon/node/core/internal/agreement/votes"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
)

// Why a request fails, besides the errors of step.
var (
	ErrNoQuorum = errors.New("no majority")     // nothing was written
	ErrUnknown  = errors.New("outcome unknown") // the write may take effect or not
)

// tidyingMax bounds the reads that this node makes of its own accord at once.
const tidyingMax = 64

// Leases reads and writes Leases by majority.
type Leases struct {
	env     *step.Env
	roster  *roster.Roster
	catalog *catalog.Catalog
	votes   *votes.Votes
	referee *referee.Referee
	changes step.Cursor

	lastID  uint64 // of this node's writes
	shown   map[state.Key]shown
	untidy  map[state.Key]bool // the register knows better than the record, or has to hear of a deletion
	tidying int
}

// shown is what the record of a Lease says, and the token from which on it has. Two nodes that mirror the same value give
// the record a new token, which must not fail a client's precondition.
type shown struct {
	mark  mark
	token uint64
}

// New makes the part. seed is another one at every start.
func New(env *step.Env, ro *roster.Roster, cat *catalog.Catalog, v *votes.Votes, rf *referee.Referee, seed uint64) *Leases {
	return &Leases{env: env, roster: ro, catalog: cat, votes: v, referee: rf, lastID: seed, shown: map[state.Key]shown{}, untidy: map[state.Key]bool{}}
}

// Follow reads the journal.
func (ls *Leases) Follow() {
	for ch := range ls.env.Journal.Read(&ls.changes) {
		if ch.Is(step.PlainRecordChanged|step.ObjectChanged) && state.MayLock(ch.Key.Resource()) {
			ls.changed(ch.Key)
		}
	}
}

func (ls *Leases) changed(key state.Key) {
	rec, was := ls.env.Records.Record(key), ls.shown[key]
	live := rec.Live()
	if live == nil {
		if delete(ls.shown, key); was.mark.Number > 0 && ls.referee.Judges(key) {
			ls.untidy[key] = true
		}
		return
	}
	if key.Resource() != state.Leases && !state.Agreed(live) {
		delete(ls.shown, key)
		return
	}
	now := markOf(live)
	if now.Sum = sumOf(live.UID, fieldsOf(live)); now != was.mark {
		ls.shown[key] = shown{now, ls.env.Token(key)}
	}
	if (len(liveUIDs(rec)) > 1 || ls.env.Records.Purged(live.UID)) && ls.referee.Judges(key) {
		ls.untidy[key] = true
	}
}

// Step reads the registers of Leases that were deleted without the voters, as with their namespace, and of those whose records
// show one that is gone.
func (ls *Leases) Step() {
	if ls.Follow(); len(ls.untidy) == 0 || !ls.votes.View().InReach {
		return
	}
	for _, key := range step.SortedKeys(ls.untidy) {
		if ls.tidying == tidyingMax {
			break
		}
		delete(ls.untidy, key)
		ls.tidying++
		ls.Read(key, func(*Lease, error) { ls.tidying-- })
	}
	ls.votes.Collect()
}

// Merged keeps a mirror from going back: an older one that another node has written meanwhile may have won the merge.
func (ls *Leases) Merged(key state.Key, ours, theirs *crdt.Record) {
	if !state.MayLock(key.Resource()) {
		return
	}
	for _, rec := range []*crdt.Record{ours, theirs} {
		if o := rec.Live(); state.Agreed(o) && markOf(o).Origin == ls.origin() && markOf(o).Sum == sumOf(o.UID, fieldsOf(o)) {
			if now := ls.env.Records.Record(key); !now.Gone(o.UID) {
				ls.mirror(key, &Lease{UID: o.UID, Number: markOf(o).Number, Fields: fieldsOf(o)}, false)
			}
		}
	}
}

func (ls *Leases) origin() uint64 { return ls.votes.Machine().Config().Era.Origin }
