package pods

import (
	"context"
	"errors"
	"time"

	"holon/node/core"
	"holon/runtime"
)

// Pace of looking at the runtime.
const (
	podsEvery    = 5 * time.Second // without a hint
	podsSettle   = 20 * time.Millisecond
	orderTimeout = 5 * time.Minute // for one order, pulls included and its grace period not
	listTimeout  = 30 * time.Second
)

// orders bounds what the runtime works on at once. Stops have permits of their
// own: each may take its grace period, which nothing that starts shall wait for.
type orders struct{ starts, stops chan struct{} }

func (o *orders) permits(kind core.OrderKind) chan struct{} {
	if kind.Ends() {
		return o.stops
	}
	return o.starts
}

// Execute carries an order to the runtime in a goroutine of its own. Core keeps
// at most one order per run under way.
func (w *Worker) Execute(ctx context.Context, o core.Order) {
	permits := w.orders.permits(o.Kind)
	w.cfg.Go(func() {
		select {
		case permits <- struct{}{}:
		case <-ctx.Done():
			return
		}
		err := w.carryOut(ctx, o)
		<-permits
		if err == nil {
			w.cfg.Health.Progress()
		}
		if ctx.Err() != nil {
			return // the next boot finds out by itself
		}
		w.Observe(ctx)
		w.cfg.Tell(ctx, core.Ordered{Order: o, Err: asRuntimeError(o, err)})
	})
}

func (w *Worker) carryOut(ctx context.Context, o core.Order) error {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout+o.Grace)
	defer cancel()
	switch {
	case o.Kind == core.Discard:
		return w.cfg.Volumes.Remove(ctx, o.Volume)
	case o.Kind == core.Rename:
		return w.cfg.Volumes.Rename(ctx, o.Volume, o.NewName)
	case o.Kind == core.Provision && o.Fill.Claim != "":
		return w.cfg.Fill(o)
	case o.Kind == core.Provision:
		return w.cfg.Volumes.Create(ctx, o.Volume)
	case o.Kind == core.Stop:
		err := w.end(ctx, o)
		if err == nil {
			w.unmount(ctx, o.Run)
		}
		return err
	case o.Kind.Ends():
		return w.end(ctx, o)
	}
	if o.Kind == core.Resize {
		if resizer, limits := w.cfg.Runtime.(runtime.Resizer); limits {
			return resizer.Resize(ctx, *o.Spec)
		}
		return nil // this runtime limits nothing, so only the booking changes
	}
	spec, err := w.cfg.Keys.OpenSpec(o)
	if err != nil {
		return err
	}
	if o.Kind == core.Update {
		return w.cfg.Runtime.UpdateFiles(ctx, spec)
	}
	if o.Fence != 0 {
		spec.Guard = w.cfg.Leases.Path(string(o.Run), o.Fence)
	}
	err = w.cfg.Images.Provide(ctx, o, spec, func(spec runtime.Spec) error {
		return w.cfg.Shares.With(ctx, spec, w.cfg.Host.Current().Runtime, func(spec runtime.Spec) error { return w.start(ctx, o, spec) })
	})
	switch runtime.KindOf(err) {
	case runtime.PortTaken, runtime.NoDiskSpace, runtime.NoAddress, runtime.CannotMount: // the run may go elsewhere without a Stop
		w.unmount(ctx, o.Run)
	}
	return err
}

// unmount only logs a failure: the pod does not run, and its successor must not wait for this.
func (w *Worker) unmount(ctx context.Context, run runtime.RunID) {
	if err := w.cfg.Shares.Release(ctx, run); err != nil {
		w.cfg.Log.Warn("an NFS volume stays mounted until the node starts again", "error", err)
	}
}

func (w *Worker) start(ctx context.Context, o core.Order, spec runtime.Spec) error {
	if err := w.cfg.Mounts.CheckPod(ctx, &spec); err != nil {
		return err
	}
	if !spec.Standby { // nothing listens in that, and its start comes by here again
		spec.Protect = func(ctx context.Context, ip string) error { return w.cfg.Traffic.Protect(ctx, &spec, ip) }
	}
	if o.Kind == core.Restart {
		return w.cfg.Runtime.StartContainer(ctx, spec, o.Container, o.Attempt)
	}
	return w.cfg.Ingresses.ExplainPort(w.cfg.Runtime.EnsurePod(ctx, spec), &spec)
}

func asRuntimeError(o core.Order, err error) *runtime.Error {
	if err == nil {
		return nil
	}
	var typed *runtime.Error
	if errors.As(err, &typed) {
		return typed
	}
	return &runtime.Error{Kind: runtime.KindOf(err), Op: o.Kind.String() + " " + string(o.Run), Err: err}
}
