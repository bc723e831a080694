package pods

import (
	"context"
	"sync"
	"time"

	"holon/node/internal/shell/host"
)

// A probe's command goes through the runtime. If that stalls, the command may never have begun, and its timeout says nothing of
// the container.

// pingsPerProbe is how often the runtime is asked within the timeout of a command that has not ended.
const pingsPerProbe = 4

// watchRuntime asks the runtime at a pace until stop is called, which reports whether an answer was later than that.
func (w *Worker) watchRuntime(ctx context.Context, pace time.Duration) (stop func() (stalled bool)) {
	watching, cancel := context.WithCancel(ctx)
	var pings sync.WaitGroup
	var err error
	pings.Go(func() {
		for err == nil && host.Sleep(watching, pace) {
			ping, done := context.WithTimeout(ctx, pace)
			_, err = w.cfg.Runtime.Info(ping)
			done()
		}
	})
	return func() bool {
		cancel()
		pings.Wait()
		return err != nil
	}
}

// lists finds a runtime whose containers are locked, and that still answers about itself.
func (w *Worker) lists(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	_, err := w.cfg.Runtime.Pods(ctx)
	return err == nil
}
