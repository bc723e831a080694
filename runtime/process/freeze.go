package process

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"holon/runtime"
	"holon/runtime/guard"
	"holon/runtime/process/proc"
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

// A freezer is one version of the kernel's interface.
type freezer struct {
	control, on, off string // the file that gives the order, and its values
	state, frozen    string // the file that says when all processes have stopped, and how
}

var freezers = []freezer{
	{control: "cgroup.freeze", on: "1", off: "0", state: "cgroup.events", frozen: "frozen 1"},
	{control: "freezer.state", on: "FROZEN", off: "THAWED", state: "freezer.state", frozen: "FROZEN"},
}

// A freezable is a control group that has a freezer. Each attempt is frozen
// by itself, so that the shims go on and a later attempt never starts frozen.
type freezable struct {
	freezer
	dir string
}

func freezableAt(dir string) (freezable, bool) {
	for _, f := range freezers {
		if _, err := os.Stat(filepath.Join(dir, f.control)); err == nil {
			return freezable{f, dir}, true
		}
	}
	return freezable{}, false
}

// freezables returns the groups of attempts whose pod and group match two patterns.
func (c cgroups) freezables(pod, group string) (found []freezable) {
	for _, base := range []string{c.track, c.freezer} {
		if base == "" {
			continue
		}
		dirs, _ := filepath.Glob(filepath.Join(base, pod, group))
		for _, dir := range dirs {
			if f, ok := freezableAt(dir); ok {
				found = append(found, f)
			}
		}
	}
	return found
}

// anyAttempt matches what groupOf returns.
const anyAttempt = "*:*"

// set gives the order. A group that is gone has no processes left.
func (f freezable) set(value string) error {
	if err := proc.WriteCgroup(f.dir, f.control, value); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// ordered reports whether the group is frozen or on its way there.
func (f freezable) ordered() bool {
	text, err := os.ReadFile(filepath.Join(f.dir, f.control))
	return err == nil && strings.TrimSpace(string(text)) != f.off
}

func (f freezable) stopped() bool {
	text, err := os.ReadFile(filepath.Join(f.dir, f.state))
	return errors.Is(err, fs.ErrNotExist) || strings.Contains(string(text), f.frozen)
}

// thaw also has to come before a kill: in cgroup v1, not even SIGKILL reaches a frozen process.
func (c cgroups) thaw(pod string) (err error) {
	for _, f := range c.freezables(pod, anyAttempt) {
		if f.ordered() {
			err = errors.Join(err, f.set(f.off))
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
	var groups []freezable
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
		return &runtime.Error{Kind: runtime.Failed, Op: op, Err: errors.Join(err, r.cgroups.thaw(string(id)))}
	}
	return nil
}

func freezeAll(ctx context.Context, groups []freezable) error {
	ctx, cancel := context.WithTimeoutCause(ctx, freezeTimeout, fmt.Errorf("a process is still waiting for a disk or the network after %v", freezeTimeout))
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(freezePoll) { // cgroup v1 has no event for it, and may need the order again
		for _, f := range groups {
			if err := f.set(f.on); err != nil {
				return err
			}
		}
		if groups = slices.DeleteFunc(groups, freezable.stopped); len(groups) == 0 {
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
			order.Files[filepath.Join(f.dir, f.control)] = f.off
		}
	}
	return order.Start(ctx, r.program.command(guard.ThawVerb), r.program.dir)
}

// thawToStop lets the programs of a pod get their signals. If that fails, the stop says what is wrong.
func (r *Runtime) thawToStop(id runtime.RunID) {
	if err := r.cgroups.thaw(string(id)); err != nil {
		r.cfg.Logger.Warn("cannot thaw a pod that is to stop", "run", id, "error", err)
	}
}

// Frozen implements runtime.Freezer.
func (r *Runtime) Frozen(context.Context) (ids []runtime.RunID, err error) {
	for _, f := range r.cgroups.freezables("*", anyAttempt) {
		if f.ordered() {
			ids = append(ids, runtime.RunID(filepath.Base(filepath.Dir(f.dir))))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}
