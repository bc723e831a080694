package holonv1

import (
	"io"
	"time"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/runtime"
)

// These never travel over HTTP. The server passes them to the parts of its node when it serves Kubernetes' own routes.

// Mutation is one write of one object of class A, of a sealed kind in the clear:
// the node seals it before it goes anywhere. The node diffs Old against
// New field by field and writes only what changed, so that two clients that
// change different fields never undo each other.
type Mutation struct {
	cache.Key
	// Kind is the row by which the write was validated; nil: the resource's present row.
	Kind *state.Kind
	// UID of the object that is meant; empty: create it. A create of a name that
	// is taken fails with ErrExists, a UID that is not there with ErrNotFound.
	UID string
	// NewUID is the UID of an object that is created; empty: any.
	NewUID string
	// Token: if not 0, the write fails with ErrConflict unless the stored object is
	// still the one that had this token.
	Token uint64
	// Old and New are the object as the client saw it and as it shall be; New nil
	// deletes, Old nil creates. Status, resourceVersion and uid in them are ignored.
	Old, New map[string]any
	// Status: what others may keep in the object's status (Kind.KeptStatus) is written too.
	Status bool
	// Cascade is what becomes of what depends on an object that is deleted. One that has
	// finalizers afterwards is only marked, and there until they are gone.
	Cascade state.Cascade
	// Conditional: the client counts on being the only one whose write succeeds, as it creates a name or has given a
	// precondition. Other nodes are then asked first, as they are for every write of a Lease.
	Conditional bool
	// Unadmitted: no pod gets the new template of this workload before webhooks have seen it.
	Unadmitted bool
	// Warn, unless it is nil, tells the client something.
	Warn func(text string)
	// Actor is the user name, for Events and logs.
	Actor string
}

// LogOptions are the query parameters of the pods/log subresource.
type LogOptions struct {
	Container                    string // empty: the only one
	Follow, Previous, Timestamps bool
	Tail                         int // negative: all
	Since                        time.Duration
	Actor                        access.Actor
}

// Stream carries one end of an exec session, of a container's own streams, a log or a forwarded connection.
type Stream struct {
	Stdin          io.Reader // nil: closed
	Stdout, Stderr io.Writer
	TTY            bool
	Resize         <-chan TerminalSize
	// Actor is the user, whose rights the node that runs the pod judges, too.
	Actor access.Actor
	As    runtime.ExecAs
}

// ExecParameter takes an Exec in JSON, in place of the parameter "command" of a pod's exec. An older node refuses that for lack of a command.
const ExecParameter = "holon.dev/exec"

// Exec is a command with a user, a directory or variables of its own.
type Exec struct {
	Command []string `json:"command"`
	runtime.ExecAs
}

// TerminalSize is a terminal's size in characters.
type TerminalSize struct{ Width, Height uint16 }

// SnapshotQuery asks for the file that nodes keep for a Snapshot.
type SnapshotQuery struct {
	Name, UID string
	Nodes     []string // any of them
	Actor     access.Actor
}

// Unheard is a member that has been out of reach for some time.
type Unheard struct {
	Node string
	For  time.Duration
}

// ReplicaHosts says which members can have replicated volumes. A member that has not been heard from counts as able.
type ReplicaHosts struct {
	TooOld  []string // the members that would take such a volume for a directory
	Able    int
	Unable  []string // a sentence for each member that is no witness
	Members int      // with witnesses
}
