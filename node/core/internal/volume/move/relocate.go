// Package move moves the data of claims to other nodes.
//
// Only the node that has the data decides, so the two sides of a split cannot both move it:
//
//	Copying (pods run) -> Stopping -> Finishing (last pass; the target syncs and confirms) -> Done
//
// The step to Done writes the new binding. That is all that is stored of a move: after any failure
// before it, a crash included, the pods run here again, and the target keeps what it has got for the
// next attempt. The target stages the data, and gives it the volume's name only when the binding arrives.
//
// A replicated volume goes through the same phases, but package replicated copies it and hands it over.
package move

import (
	"holon/crdt/state"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/run"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/volume/replicated"
	"holon/node/core/internal/workload"
)

// Relocator holds the moves of which this node is the source, and tidies up after all moves that concern it.
type Relocator struct {
	env      *step.Env
	roster   *roster.Roster
	statuses *roster.Statuses
	catalog  *catalog.Catalog
	storage  *storage.Storage
	plan     *plan.Planner
	run      *run.Runner
	custody  *replicated.Keeper
	changes  step.Cursor

	moves []*move // under way or recently ended, the oldest first
	count uint64  // of moves since boot
	out   []Order
	ceded map[state.Key]bool // the claims that StepDown has tried to hand over; nil: this node does not step down

	tidyDue  bool
	tidyAt   step.Instant            // when to look although nothing has changed; 0: never
	ordered  map[string]bool         // volumes with an order under way that belongs to no move
	pausing  map[string]step.Instant // until when those wait whose order has failed
	replaced map[string]step.Instant // since when the successor of each copy that a move left here has served
}

// New makes a relocator without moves.
func New(c *workload.Cluster, st *storage.Storage, pl *plan.Planner, rn *run.Runner, cu *replicated.Keeper) *Relocator {
	return &Relocator{
		env: c.Env, roster: c.Roster, statuses: c.Statuses, catalog: c.Catalog, storage: st, plan: pl, run: rn, custody: cu,
		ordered: map[string]bool{}, pausing: map[string]step.Instant{}, replaced: map[string]step.Instant{},
	}
}

// StagedPrefix begins the name under which a target stages a volume. The core gets and gives names without it.
const StagedPrefix = "move-"

// OrderKind is what the shell is told to do.
type OrderKind uint8

const (
	// Send makes one pass over the volumes of a move. With Last, the target also syncs and confirms them.
	Send OrderKind = iota
	// Forget ends what the shell still does or keeps for a move. It is not answered.
	Forget
	// Commit gives a staged volume its name.
	Commit
	// Unstage deletes a staged volume.
	Unstage
	// Retire renames a volume that has moved away, by adding state.MovedSuffix.
	Retire
	// Remove deletes a volume that was retired.
	Remove
)

// Order is an idempotent order to the shell, which answers it with core.Relocated.
type Order struct {
	Kind   OrderKind
	Volume string // unless it is Send or Forget

	Move    uint64 // counts the moves of this boot
	To      string
	Volumes []Volume
	Last    bool
}

// Volume is one volume of a move.
type Volume struct {
	Name   string // here
	Staged string // at the target
}

// Take returns the orders since the last call.
func (rl *Relocator) Take() (out []Order) {
	out, rl.out = rl.out, nil
	return out
}

// Follow reads the journal.
func (rl *Relocator) Follow() {
	for ch := range rl.env.Journal.Read(&rl.changes) {
		rl.tidyDue = rl.tidyDue || ch.Is(step.StorageChanged|step.VolumesListed|step.PodsListed)
	}
}

// Step advances the moves, and orders what is left to do after them.
func (rl *Relocator) Step() {
	if rl.Follow(); rl.env.Passive {
		return
	}
	for _, s := range rl.custody.TakeStrays() {
		_, _ = rl.Begin(s.Claim, s.To, false) // it is tried again, and the pod says that its volumes are on different nodes
	}
	rl.cede()
	for _, m := range rl.moves {
		rl.advance(m)
	}
	if rl.tidyDue || rl.tidyAt != 0 && rl.env.Now >= rl.tidyAt {
		rl.tidy()
	}
	if rl.tidyAt != 0 {
		rl.env.Wake(rl.tidyAt)
	}
}

// Answered takes the outcome of an order; failure is empty if it was carried out, and hopeless if another try would fail too.
func (rl *Relocator) Answered(o Order, failure string, hopeless bool) {
	if o.Kind != Send {
		rl.tidied(o, failure)
	} else if m := rl.find(o.Move); m != nil && !m.Phase.Over() {
		rl.passEnded(m, failure, hopeless)
	}
}

// Audit looks for a claim that is held without a move that needs it, or the reverse.
func (rl *Relocator) Audit(say step.Say) {
	for key := range rl.storage.Claims() {
		m := rl.moveOf(key)
		needed := m != nil && m.Phase != Copying && rl.env.Ablate != step.StopRule
		if held := rl.storage.HeldFor(key, storage.ForMove); held != needed {
			say("%s is held: %v, and its move needs that: %v", key, held, needed)
		}
	}
}
