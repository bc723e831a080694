// Package leases keeps the Leases that are locks in quorum registers. Their records only mirror what the voters have
// chosen, for lists and watches: a write that was refused never gets into one.
package leases

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/core/internal/agreement/referee"
	"holon/node/core/internal/agreement/votes"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/p2p/quorum"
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
func New(env *step.Env, ro *roster.Roster, v *votes.Votes, rf *referee.Referee, seed uint64) *Leases {
	return &Leases{env: env, roster: ro, votes: v, referee: rf, lastID: seed, shown: map[state.Key]shown{}, untidy: map[state.Key]bool{}}
}

func annotationPath(name string) string {
	return "/metadata/annotations/" + strings.ReplaceAll(name, "/", "~1")
}

var modePath = annotationPath(valid.LeaseAnnotation)

func (ls *Leases) register(key state.Key, path string) []byte {
	if live := ls.env.Records.Record(key).Live(); live != nil {
		return live.Registers[path].Value
	}
	return nil
}

// word is the text of an annotation whose values need no escapes in JSON.
func word(value []byte) string { return string(bytes.Trim(value, `"`)) }

// ByMajority reports whether a request for a key goes to the voters. next are the fields that it is to have, if any.
func (ls *Leases) ByMajority(key state.Key, next map[string][]byte) bool {
	resource, namespace, name := key.Split()
	if resource != state.Leases {
		return false
	}
	own := word(ls.register(key, modePath))
	if wish := word(next[modePath]); wish == valid.LeaseMajority || ls.env.Records.Record(key).Live() == nil {
		own = wish
	}
	mode := valid.LeaseMode(namespace, name, own, word(ls.register(state.MakeKey(state.Namespaces, "", namespace), modePath)))
	return mode == valid.LeaseMajority || mode == "" && ls.majorityIsDefault()
}

func (ls *Leases) majorityIsDefault() bool {
	choice := ls.register(state.MakeKey(state.Namespaces, "", defaults.ClusterRecord), annotationPath(defaults.MajorityLeases.Annotation()))
	nodes, voters := ls.roster.Nodes(), ls.votes.View().Voters
	old := func(name string) bool {
		level := ls.roster.Levels.Of(name)
		return level > 0 && level < state.QuorumLevel
	}
	return word(choice) == string(defaults.Adopted) && max(len(nodes), len(voters)) >= 3 && (len(voters) > 0 || !slices.ContainsFunc(nodes, old))
}

// failure puts an error of the voters into words.
func (ls *Leases) failure(key state.Key, err error) error {
	_, namespace, name := key.Split()
	switch {
	case errors.Is(err, quorum.ErrUnknown):
		return fmt.Errorf("%w: the voters did not confirm the write of Lease %s in time, and it may still take effect; read it again", ErrUnknown, name)
	case errors.Is(err, quorum.ErrFull):
		return fmt.Errorf("%w: the voters keep %d names, and have no room for Lease %s; delete Leases that are not needed", ErrNoQuorum, quorum.NamesMax, name)
	}
	advice := fmt.Sprintf("to let each side grant it instead, run 'holon annotate --overwrite namespace %s %s=%s'", namespace, valid.LeaseAnnotation, valid.LeaseEachSide)
	if ls.register(key, modePath) != nil {
		advice = fmt.Sprintf("its annotation %s asks for that; see 'holon quorum'", valid.LeaseAnnotation)
	}
	return fmt.Errorf("%w: Lease %s is a lock, so it needs %s; %s", ErrNoQuorum, name, ls.votes.View().Lacks(), advice)
}

// Follow reads the journal.
func (ls *Leases) Follow() {
	for ch := range ls.env.Journal.Read(&ls.changes) {
		if ch.Is(step.PlainRecordChanged) && ch.Key.Resource() == state.Leases {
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
	if key.Resource() != state.Leases {
		return
	}
	for _, rec := range []*crdt.Record{ours, theirs} {
		if o := rec.Live(); o != nil && markOf(o).Origin == ls.origin() && markOf(o).Sum == sumOf(o.UID, fieldsOf(o)) {
			if now := ls.env.Records.Record(key); !now.Gone(o.UID) {
				ls.mirror(key, &Lease{UID: o.UID, Number: markOf(o).Number, Fields: fieldsOf(o)}, false)
			}
		}
	}
}

func (ls *Leases) origin() uint64 { return ls.votes.Machine().Config().Era.Origin }
