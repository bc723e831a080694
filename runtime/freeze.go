package runtime

import "context"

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
