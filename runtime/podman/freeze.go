//go:build remote

package podman

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/containers/podman/v5/pkg/bindings"
	"github.com/containers/podman/v5/pkg/bindings/containers"
	"holon/runtime"
	"holon/runtime/guard"
)

var (
	_ runtime.Freezer = (*Runtime)(nil)
	_ runtime.Thawer  = (*Runtime)(nil)
)

// running returns the attempts that Podman has paused, or those that run and that it has not.
// The infra container writes to no volume, and is left alone. v may be nil.
func (v *podView) running(paused bool) (found []*attempt) {
	if v == nil {
		return nil
	}
	for _, name := range v.names() {
		if a := v.newest(name); a.state == runtime.Running && (a.State == "paused") == paused {
			found = append(found, a)
		}
	}
	return found
}

// Freeze implements runtime.Freezer by pausing each container.
func (r *Runtime) Freeze(ctx context.Context, run runtime.RunID) error {
	v, unlock, err := r.hold(ctx, run)
	if err != nil {
		return err
	}
	defer unlock()
	if v == nil {
		return &runtime.Error{Kind: runtime.NotFound, Op: "freeze pod " + string(run), Err: errors.New("no such pod")}
	}
	if err := r.suspended.Refuse("freeze", run); err != nil {
		return err
	}
	// Podman goes on with a request that was abandoned, and might then pause a container after it was thawed.
	steady := context.WithoutCancel(ctx)
	if err = r.setPaused(steady, v, true); err == nil && ctx.Err() != nil {
		err = failed("freeze pod "+string(run), context.Cause(ctx))
	}
	if err != nil {
		return errors.Join(err, r.Thaw(steady, run))
	}
	return nil
}

// Thaw implements runtime.Freezer. It takes no lock, so that no other order keeps a pod frozen.
func (r *Runtime) Thaw(ctx context.Context, run runtime.RunID) error {
	v, err := r.view(ctx, run)
	if err != nil {
		return err
	}
	if err := r.suspended.Refuse("thaw", run); err != nil {
		return err
	}
	return r.setPaused(ctx, v, false)
}

// ThawLater implements runtime.Thawer. It goes through Podman, whose database would otherwise go on calling the containers paused.
// For a Podman on another host it does nothing.
func (r *Runtime) ThawLater(ctx context.Context, runs []runtime.RunID, after time.Duration) (dismiss func(), err error) {
	order := guard.Thaw{After: after}
	err = r.look(ctx, "find Podman's socket", func(ctx context.Context) error {
		conn, err := bindings.GetClient(ctx)
		if err == nil && isLocal(ctx) {
			order.Socket = conn.URI.Path
		}
		return err
	})
	if err != nil || order.Socket == "" || r.cfg.GuardProgram == nil {
		return func() {}, err
	}
	for _, run := range runs {
		v, err := r.view(ctx, run)
		if err != nil {
			return nil, err
		}
		for _, a := range slices.Concat(v.running(false), v.running(true)) {
			order.Posts = append(order.Posts, "/v4.0.0/libpod/containers/"+a.ID+"/unpause")
		}
	}
	return order.Start(ctx, []string{r.cfg.GuardProgram.Path(), guard.ThawVerb}, GuardDir(r.cfg.Dir))
}

// Frozen implements runtime.Freezer.
func (r *Runtime) Frozen(ctx context.Context) (ids []runtime.RunID, err error) {
	views, err := r.views(ctx, "")
	for run, v := range views {
		if len(v.running(true)) > 0 {
			ids = append(ids, run)
		}
	}
	slices.Sort(ids)
	return ids, err
}

// setPaused pauses or unpauses all containers of a pod at once.
func (r *Runtime) setPaused(ctx context.Context, v *podView, paused bool) error {
	attempts := v.running(!paused)
	errs := make([]error, len(attempts))
	var calls sync.WaitGroup
	for i, a := range attempts {
		calls.Go(func() {
			if paused {
				errs[i] = r.change(ctx, "freeze container "+first(a.Names), func(ctx context.Context) error { return containers.Pause(ctx, a.ID, nil) })
			} else {
				errs[i] = r.change(ctx, "thaw container "+first(a.Names), func(ctx context.Context) error { return containers.Unpause(ctx, a.ID, nil) })
			}
		})
	}
	calls.Wait()
	err := cmp.Or(errs...)
	if err != nil {
		// Podman refuses a container that has just exited, or that another call has just thawed.
		if now, unseen := r.view(ctx, v.run); unseen == nil && len(now.running(!paused)) == 0 {
			return nil
		}
	}
	return err
}

// thawToStop lets the programs of a pod handle their SIGTERM. If that fails, the stop says what is wrong.
func (r *Runtime) thawToStop(ctx context.Context, v *podView) {
	pod := runningOf(map[runtime.RunID]*podView{v.run: v})[0]
	if err := errors.Join(r.suspended.KillIfSuspended(v.run, pod.freezers), r.setPaused(ctx, v, false)); err != nil {
		r.cfg.Logger.Warn("cannot thaw a pod that is to stop", "run", v.run, "err", err)
	}
}
