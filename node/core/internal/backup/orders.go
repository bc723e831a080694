package backup

import (
	"time"

	"holon/crdt/state"
	"holon/runtime"
)

// OrderKind is what the shell is told to do for a backup. Each has one order under way at a time, which the shell
// answers with core.BackupStepped.
type OrderKind uint8

const (
	// Upload opens the claim's repository and uploads the volume while its pods run.
	Upload OrderKind = iota + 1
	// RunBefore and RunAfter run Hooks, one after the other. RunBefore ends at the first that fails.
	RunBefore
	RunAfter
	// Capture freezes the pods in Freeze, reads what has changed, and thaws them, after Limit at the latest.
	Capture
	// Thaw thaws every frozen pod of this node.
	Thaw
	// Commit completes the backup at the target.
	Commit
	// SaveObjects makes a whole backup of the cluster's objects.
	SaveObjects
	// List lists the backups that this cluster has made in the repository.
	List
	// Forget changes which backups are kept, removes those in IDs, and with Prune frees the room that no backup needs.
	Forget
	// Close frees what a backup holds. It is not answered, and cuts short any order but Thaw and RunAfter.
	Close
	// ReadBack looks for damage, for a short while.
	ReadBack
)

func (k OrderKind) String() string {
	return [...]string{"none", "upload", "run before", "run after", "capture", "thaw", "commit", "save objects", "list", "forget", "close", "read back"}[k]
}

// Order is one step of a backup.
type Order struct {
	Kind OrderKind
	Job  uint64 // counts the backups of this boot

	Target string // its name
	Spec   state.BackupTargetSpec
	Claim  *state.Claim // nil for the cluster's objects; shared: read only
	Dir    string       // of a volume that a user has defined; empty for one of holon's
	// File is the only name in Dir that is saved, and Except are paths in it that are not. Neither are the targets at URLs.
	File         string
	Except, URLs []string

	Hooks  []Hook
	Freeze []runtime.RunID
	Limit  time.Duration
	Time   time.Time // of the backup, by cluster time
	Mode   string
	IDs    []string
	Prune  bool

	Had    []state.BackupOutcome // the last good backups at the target, whose repositories must not be made anew
	Keeper *state.BackupKeeper   // of the backup that Commit makes; nil: it expires
	Keeping
	Reading *Reading
}

// Keeping is a change to the notes of a repository that say which backups are kept.
type Keeping struct {
	Keep    []Kept
	Release []string
}

// Kept is a backup and its keeper.
type Kept struct {
	ID string
	By state.BackupKeeper
}

// Hook is a command that runs in a container.
type Hook struct {
	Run       runtime.RunID
	Pod       state.Key
	Container string
	Command   []string
}

// Answer is the outcome of an Order.
type Answer struct {
	Failure string // empty if it was carried out
	Cause   Cause
	Frozen  time.Duration  // by Capture
	Backup  *state.Backup  // that Commit or SaveObjects has made
	Listed  []state.Backup // by List, the oldest first

	Kept       map[string]state.BackupKeeper // by List: the repository's notes, by backup
	Originals  map[string]string             // by List: the former IDs of the backups that restic has rewritten
	Repository string                        // its ID
	Found      *state.BackupFinding          // damage, or by ReadBack that recorded damage is mended
	Next       string                        // by ReadBack, where to go on; empty if it is done
}

// Cause is a reason for a failure that makes a difference to what happens next.
type Cause uint8

const (
	TooSlow      Cause = iota + 1 // Capture has reached its limit
	CannotFreeze                  // the host lacks the means
	TargetFull
)

func (c *Controller) order(j *job, o Order) {
	if o.Job = j.id; j.target != nil {
		o.Target, o.Spec, o.Time, o.Mode = j.target.Name(), j.target.Typed.Spec, j.time, string(j.mode)
	}
	if j.claim != nil {
		o.Claim = j.claim.Claim
	}
	if o.Kind == Upload || o.Kind == SaveObjects || o.Kind == List || o.Kind == ReadBack { // each may be the one that opens the repository
		o.Had = c.had(j)
	}
	if o.Kind == Commit {
		o.Keeper = j.keeper()
	}
	if o.Kind != Close {
		j.ordered = o.Kind
	}
	c.out = append(c.out, o)
}
