package process

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"holon/runtime"
	"holon/runtime/guard"
	"holon/runtime/internal/freezer"
)

var (
	_ runtime.Freezer = (*Runtime)(nil)
	_ runtime.Thawer  = (*Runtime)(nil)
)

const (
	// freezeTimeout bounds the wait for processes that are in a system call which cannot be interrupted.
	freezeTimeout = 30 * time.Second
	freezePoll    = time.Millisecond
)

// freezables returns the groups of attempts whose pod and group match two patterns. Each attempt is frozen by itself, so that
// the shims go on and a later attempt never starts frozen.
func (c cgroups) freezables(pod, group string) (found []freezer.Group) {
	for _, base := range []string{c.track, c.freezer} {
		if base == "" {
			continue
		}
		dirs, _ := filepath.Glob(filepath.Join(base, pod, group))
		for _, dir := range dirs {
			if f, ok := freezer.Among(dir); ok {
				found = append(found, f)
			}
		}
	}
	return found
}

// anyAttempt matches what groupOf returns.
const anyAttempt = "*:*"

// thaw also has to come before a kill: in cgroup v1, not even SIGKILL reaches a frozen process.
func (c cgroups) thaw(pod string) (err error) {
	for _, f := range c.freezables(pod, anyAttempt) {
		if f.Ordered() {
			err = errors.Join(err, f.Thaw())
		}
	}
	return err
}

// Freeze implements runtime.Freezer. It needs control groups, and so root.
func (r *Runtime) Freeze(ctx context.Context, id runtime.RunID) error {
	op := "freeze pod " + string(id)
	unlock, err := r.locks.lock(ctx, id)
	if err != nil {
		return &runtime.Error{Kind: runtime.Failed, Op: op, Err: err}
	}
	defer unlock()
	p := r.lookup(id)
	if p == nil {
		return &runtime.Error{Kind: runtime.NotFound, Op: op, Err: errors.New("no such pod")}
	}
	if err := r.suspended.Refuse("freeze", id); err != nil {
		return err
	}
	var groups []freezer.Group
	for _, a := range r.live(p) {
		found := r.cgroups.freezables(string(id), groupOf(a.container.spec.Name, a.number))
		if len(found) == 0 {
			return &runtime.Error{
				Kind: runtime.CannotFreeze, Op: op, Err: fmt.Errorf("container %s is in no control group that can be frozen", a.container.spec.Name),
				Next: "run holon as root on a host with control groups, and restart the pod",
			}
		}
		groups = append(groups, found...)
	}
	if err := freezeAll(ctx, groups); err != nil {
		return &runtime.Error{Kind: runtime.Failed, Op: op, Err: errors.Join(err, r.Thaw(ctx, id))}
	}
	return nil
}

func freezeAll(ctx context.Context, groups []freezer.Group) error {
	ctx, cancel := context.WithTimeoutCause(ctx, freezeTimeout, fmt.Errorf("a process is still waiting for a disk or the network after %v", freezeTimeout))
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(freezePoll) { // cgroup v1 has no event for it, and may need the order again
		for _, f := range groups {
			if err := f.Freeze(); err != nil {
				return err
			}
		}
		if groups = slices.DeleteFunc(groups, freezer.Group.Stopped); len(groups) == 0 {
			return nil
		}
	}
	return context.Cause(ctx)
}

// Thaw implements runtime.Freezer. It takes no lock, so that no other order keeps a pod frozen.
func (r *Runtime) Thaw(_ context.Context, id runtime.RunID) error {
	if r.lookup(id) == nil {
		return nil
	}
	if err := r.suspended.Refuse("thaw", id); err != nil {
		return err
	}
	if err := r.cgroups.thaw(string(id)); err != nil {
		return &runtime.Error{Kind: runtime.Failed, Op: "thaw pod " + string(id), Err: err}
	}
	return nil
}

// ThawLater implements runtime.Thawer.
func (r *Runtime) ThawLater(ctx context.Context, ids []runtime.RunID, after time.Duration) (dismiss func(), err error) {
	order := guard.Thaw{After: after, Files: map[string]string{}}
	for _, id := range ids {
		for _, f := range r.cgroups.freezables(string(id), anyAttempt) {
			file, value := f.ThawOrder()
			order.Files[file] = value
		}
	}
	return order.Start(ctx, r.program.command(guard.ThawVerb), r.program.dir)
}

// thawToStop lets the programs of a pod get their signals. If that fails, the stop says what is wrong.
func (r *Runtime) thawToStop(id runtime.RunID) {
	if err := errors.Join(r.suspended.KillIfSuspended(id, r.groupsOf(id)), r.cgroups.thaw(string(id))); err != nil {
		r.cfg.Logger.Warn("cannot thaw a pod that is to stop", "run", id, "error", err)
	}
}

// Frozen implements runtime.Freezer.
func (r *Runtime) Frozen(context.Context) (ids []runtime.RunID, err error) {
	for _, f := range r.cgroups.freezables("*", anyAttempt) {
		if f.Ordered() {
			ids = append(ids, runtime.RunID(filepath.Base(filepath.Dir(f.Dir))))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}
