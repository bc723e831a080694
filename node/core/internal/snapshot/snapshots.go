// Package snapshot keeps this node's files of Snapshot objects, and shows what all nodes say of theirs.
//
// A file is written when a Snapshot asks this node for one, and removed once the Snapshot is known to
// have been deleted. In between nothing happens to it.
package snapshot

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/show"
	"holon/node/core/internal/step"
)

// Pace of copies.
const (
	copyRetry    = 30 * time.Second // after a copy that could not be written or removed
	copyPatience = 30 * time.Second // for a sync that is under way when a copy is due
)

// Order has the shell write the file of a Snapshot, or remove it. It is idempotent, and
// answered by core.CopyEnded; at most one is under way.
type Order struct {
	UID    crdt.UID
	Name   string // of the Snapshot, for words
	Remove bool
}

// Controller holds the Snapshots of this view and the files here.
type Controller struct {
	env      *step.Env
	roster   *roster.Roster
	statuses *roster.Statuses
	board    *show.Board
	changes  step.Cursor

	byKey   map[state.Key]*state.Snapshot
	uids    state.Bearers // which key each UID is under, and whether it was deleted
	deleted []state.Key   // since they were last shown
	showDue bool

	found    bool // the shell has said which files are there
	kept     map[crdt.UID]state.SnapshotCopy
	failed   map[crdt.UID]state.SnapshotCopy // what could not be written, and why
	orderDue bool                            // there may be something to order
	order    *Order                          // under way
	retryAt  step.Instant                    // when what failed is tried again; 0: nothing has
	waits    step.Instant                    // since when the next file waits for a sync; 0: none does
	out      []Order
}

// New makes a controller without Snapshots.
func New(env *step.Env, ro *roster.Roster, board *show.Board) *Controller {
	return &Controller{
		env: env, roster: ro, statuses: ro.Statuses, board: board, byKey: map[state.Key]*state.Snapshot{}, uids: state.NewBearers(),
		kept: map[crdt.UID]state.SnapshotCopy{}, failed: map[crdt.UID]state.SnapshotCopy{},
	}
}

// ReadSnapshot takes a changed Snapshot.
func (c *Controller) ReadSnapshot(key state.Key, rec *crdt.Record) error {
	s, err := state.DecodeSnapshot(key, rec)
	if err != nil {
		return err
	}
	if delete(c.byKey, key); s != nil {
		c.byKey[key] = s
		c.uids.Follow(key, rec, s.Losers)
	} else {
		c.uids.Follow(key, rec, nil)
		c.deleted = append(c.deleted, key)
	}
	c.showDue = true
	c.filesChanged()
	return nil
}

// Follow reads the journal.
func (c *Controller) Follow() {
	for ch := range c.env.Journal.Read(&c.changes) {
		c.showDue = c.showDue || ch.Is(step.CopiesReported|step.AllPlanned)
	}
}

// Step orders the next file to be written or removed, and shows the Snapshots.
func (c *Controller) Step() {
	c.Follow()
	if c.orderNext(); c.showDue {
		c.show()
	}
}

// Take returns the orders since the last call.
func (c *Controller) Take() (out []Order) {
	out, c.out = c.out, nil
	return out
}

// Audit looks for a Snapshot that is shown otherwise than the nodes say, and for a file that nobody will order.
func (c *Controller) Audit(say step.Say) {
	for key := range c.byKey {
		if files := c.Copies(key); !c.showDue && !c.board.Shows(key, fmt.Sprint(c.env.Token(key), files)) {
			say("%s has the copies %v, and is not shown so", key, files)
		}
	}
	for _, s := range c.copiesDue() {
		if c.found && c.order == nil && !c.orderDue && !c.waitsAgain(s.UID) {
			say("the file of %s is due, and nobody orders it", s.Key)
		}
	}
}

func (c *Controller) snapshotsInOrder() []*state.Snapshot {
	return slices.SortedFunc(maps.Values(c.byKey), state.SnapshotOrder)
}

func (c *Controller) nameOfSnapshot(uid crdt.UID) string {
	_, _, name := c.uids.Key(uid).Split()
	return name
}
