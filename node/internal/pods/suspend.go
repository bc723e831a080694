package pods

import (
	"context"
	"time"

	"holon/runtime"
)

// suspendAgain is how often a suspension is applied again, to catch containers that were still starting the last time.
const suspendAgain = 500 * time.Millisecond

// Suspend takes the pods that must not run. It does not wait.
func (w *Worker) Suspend(s *runtime.Suspension) {
	select {
	case <-w.suspensions: // only the newest counts
	default:
	}
	w.suspensions <- *s
}

// keepSuspended carries out what Suspend was given last.
func (w *Worker) keepSuspended(ctx context.Context) {
	suspender, can := w.cfg.Runtime.(runtime.Suspender)
	if !can {
		return
	}
	var s runtime.Suspension
	var again <-chan time.Time
	for failed := false; ; {
		select {
		case <-ctx.Done():
			return
		case s = <-w.suspensions:
		case <-again:
		}
		err := suspender.Suspend(s)
		if err != nil && !failed {
			w.cfg.Log.Error("cannot freeze, thaw or kill the pods of a replicated volume", "error", err)
		}
		failed, again = err != nil, nil
		if failed || len(s.Frozen)+len(s.Killed) > 0 {
			again = time.After(suspendAgain)
		}
	}
}
