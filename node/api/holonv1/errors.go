package holonv1

import (
	"errors"
	"fmt"

	"holon/node/api/access"
)

// Errors of a node and its parts, to be matched with errors.Is.
var (
	ErrNotFound = access.ErrNotFound
	ErrExists   = errors.New("already exists")
	ErrConflict = errors.New("the object has been changed since it was read")
	// ErrNotDurable: the node's disk does not accept writes, so nothing was acknowledged.
	ErrNotDurable = errors.New("this node cannot store anything")
	// ErrUnreachable: the node that must answer is out of reach.
	ErrUnreachable = errors.New("node is unreachable")
	// ErrBusy: the node does as much of this at once as it can.
	ErrBusy = errors.New("this node is busy")
	// ErrNoRoom: the node's disk would have too little left.
	ErrNoRoom = errors.New("the disk of this node is too full")
	// ErrDenied: the node that runs the pod does not let the user.
	ErrDenied = errors.New("denied by the node that runs the pod")
	// ErrInvalid: the request can never succeed as it is.
	ErrInvalid = access.ErrInvalid
	// ErrSealed: the object's values cannot be opened here.
	ErrSealed = errors.New("sealed values cannot be opened on this node")
)

// Errors of whatever moves a pod or its data.
var (
	// ErrStays: the pod cannot move now, and the error says why; it may later.
	ErrStays = errors.New("the pod stays where it is")
	// ErrTwice: the workload must not run twice, so its pod does not move while it runs.
	ErrTwice = errors.New("it must not run twice")
)

// BudgetError: a disruption budget forbids an eviction now.
type BudgetError struct {
	Budget     string // its name
	Needs, Has int
}

func (e *BudgetError) Error() string {
	return fmt.Sprintf("The disruption budget %s needs %d healthy pods and has %d currently", e.Budget, e.Needs, e.Has)
}

// Errors of whatever asks the voters.
var (
	// ErrNoQuorum: too few of them answer, and nothing was written.
	ErrNoQuorum = errors.New("no majority")
	// ErrUnknown: they have not confirmed a write, which may still take effect.
	ErrUnknown = errors.New("outcome unknown")
)
