// Package storage answers where the data of a claim is, and whether a pod may use it here. It knows
// the PersistentVolumeClaims, the PersistentVolumes that users wrote, and the volumes on this node.
//
// The node that admits the first run of a claim binds the claim to itself, before that run is
// ordered. From then on, pods that name the claim run there or nowhere.
package storage

import (
	"reflect"

	"holon/crdt/state"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
)

// Storage is the claims and volumes of this view.
type Storage struct {
	env         *step.Env
	roster      *roster.Roster
	statuses    *roster.Statuses
	catalog     *catalog.Catalog
	formerNames []string // of this machine: what claims have on them is here
	changes     step.Cursor

	claims  map[state.Key]*state.Claim
	uids    state.Bearers               // which key each claim's UID is under, and whether it was deleted
	volumes map[state.Key]*state.Volume // that users wrote
	awaited string                      // the volume that BeginRebind has named, until EndRebind
	pairs   state.Pairs                 // which claims have which of them
	stale   bool                        // claims or volumes have changed since pairs was made
	since   map[state.Key]step.Instant  // when each claim appeared here, or was paired differently

	local    []string              // the volumes on this node, as the runtime listed them; nil before it has
	staged   []string              // those that are not complete, or wait for their binding
	images   map[string]Image      // of replicated volumes; nil before they are known
	held     map[state.Key]Purpose // claims whose pods must not run
	heirs    map[string]string     // the names that undeleted volumes are yet to get
	changing map[string]bool       // an order to remove or rename it is under way
	freedAt  step.Instant          // when the latest removal has ended
	failed   map[string]bool       // such an order has failed, and that has been reported
	retryAt  step.Instant          // when failed ones are tried again; 0: none has failed
}

// New makes a storage without claims.
func New(env *step.Env, ro *roster.Roster, cat *catalog.Catalog, formerNames []string) *Storage {
	return &Storage{
		env: env, roster: ro, statuses: ro.Statuses, catalog: cat, formerNames: formerNames,
		claims: map[state.Key]*state.Claim{}, uids: state.NewBearers(), volumes: map[state.Key]*state.Volume{}, stale: true,
		since: map[state.Key]step.Instant{}, held: map[state.Key]Purpose{}, heirs: map[string]string{}, changing: map[string]bool{}, failed: map[string]bool{},
	}
}

// Follow reads the journal.
func (st *Storage) Follow() {
	for ch := range st.env.Journal.Read(&st.changes) {
		switch ch.Kind {
		case step.SlotChanged:
			st.noteSharers(ch.Slot)
		case step.LacksChanged:
			st.noteClaimsOn(ch.Node)
		case step.PlainRecordChanged:
			st.noteClass(ch.Key)
		}
	}
}

// Step pairs claims with volumes, and ends the pause after a failed removal.
func (st *Storage) Step() {
	st.Follow()
	st.pair()
	switch {
	case st.retryAt == 0:
	case st.env.Now < st.retryAt:
		st.env.Wake(st.retryAt)
	default:
		st.retryAt = 0
		st.env.Journal.Note(step.StorageChanged)
	}
}

// Pending reports whether claims or volumes have changed since the last Step.
func (st *Storage) Pending() bool { return st.stale }

// Audit compares the pairs with a fresh pairing.
func (st *Storage) Audit(say step.Say) {
	if !st.stale && !reflect.DeepEqual(state.Pair(st.claims, st.volumes), st.pairs) {
		say("which claims have which volumes is not what follows from both")
	}
}
