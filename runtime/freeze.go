package runtime

import (
	"context"
	"time"
)

// A Freezer is a Runtime that can suspend all processes of a pod, so that its volumes can be read at one point in time.
// A pod stays frozen when the daemon exits. Pods reports its containers as running, and StopPod and StopContainer thaw it.
type Freezer interface {
	// Freeze returns once no process of the pod runs any more. Freezing a frozen pod is not an error.
	// It fails with NotFound, or with CannotFreeze if this host lacks the means. After an error the pod is not frozen.
	// The caller must not start containers in a frozen pod, or run commands there.
	Freeze(ctx context.Context, id RunID) error

	// Thaw lets the pod run again. A pod that is not frozen, or not there, is not an error.
	Thaw(ctx context.Context, id RunID) error

	// Frozen lists the pods that are frozen in whole or in part, also by an earlier daemon.
	Frozen(ctx context.Context) ([]RunID, error)
}

// A Thawer is a Freezer that can have pods thawed without the daemon.
type Thawer interface {
	// ThawLater starts a process that thaws some pods after a time, or as soon as this process has ended. Call it before Freeze,
	// and dismiss after Thaw. It waits for the process of an earlier daemon, so that none can end the coming freeze early.
	ThawLater(ctx context.Context, ids []RunID, after time.Duration) (dismiss func(), err error)
}

// Suspension lists the pods that must not run. Frozen ones may go on later. Killed ones end without running again.
type Suspension struct{ Frozen, Killed []RunID }

// A Suspender is a Runtime that can reach the processes of its pods through the kernel alone. Its methods wait neither for a
// disk nor for a container engine, and go by the last successful call of Pods.
type Suspender interface {
	// Suspend puts a Suspension in force, and lets the pods go on that are no longer in it. A suspended pod outlasts the daemon.
	// Freeze and Thaw refuse it, and StopPod and StopContainer kill it.
	Suspend(Suspension) error
	// Exited lists the pods that have lost a container since Pods listed it as running.
	Exited() []RunID
}
