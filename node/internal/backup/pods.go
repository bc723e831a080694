package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"holon/node/core"
	"holon/runtime"
)

const (
	thawTimeout = 30 * time.Second
	// backstopLag is how long after the limit the pods are thawed without this daemon, if that is there but does not get to it.
	backstopLag = 10 * time.Second
	hookTimeout = time.Hour
	saidMax     = 512 // bytes of a hook's standard error that a failure quotes
)

var (
	errTooSlow      = errors.New("the freeze has reached its limit")
	errCannotFreeze = errors.New("pods cannot be frozen on this node")
)

// whileFrozen calls read while some pods are frozen, and returns for how long they were. They are thawed at the
// limit even if read is stuck on a disk, and then what it has read does not count.
func whileFrozen(ctx context.Context, rt runtime.Runtime, pods []runtime.RunID, limit time.Duration, read func(context.Context) error) (time.Duration, error) {
	freezer, ok := rt.(runtime.Freezer)
	if !ok {
		return 0, errCannotFreeze
	}
	unguarded := time.Now().Add(limit + backstopLag)
	if backstop, ok := rt.(runtime.Thawer); ok {
		dismiss, err := backstop.ThawLater(ctx, pods, limit+backstopLag)
		if err != nil {
			return 0, fmt.Errorf("its pods were not frozen, since nothing would thaw them if holon were killed: %w", err)
		}
		defer dismiss()
	}
	began := time.Now()
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errTooSlow)
	defer cancel()
	end := sync.OnceValues(func() (time.Duration, error) {
		err := thaw(ctx, freezer, pods)
		return time.Since(began), err
	})
	err := freeze(ctx, freezer, pods)
	if err == nil {
		defer context.AfterFunc(ctx, func() { _, _ = end() })() // the call below waits for it, and gets its results
		err = read(ctx)
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	} else if err == nil && time.Now().After(unguarded) { // this process was stopped, and its timer has yet to fire
		err = errTooSlow
	}
	frozen, stuck := end()
	if stuck != nil && !errors.Is(err, errCannotFreeze) {
		err = fmt.Errorf("cannot thaw its pods at once: %w", stuck)
	}
	return frozen, err
}

func freeze(ctx context.Context, freezer runtime.Freezer, pods []runtime.RunID) error {
	for _, id := range pods {
		switch err := freezer.Freeze(ctx, id); {
		case err == nil || runtime.KindOf(err) == runtime.NotFound: // then it writes nothing either
		case runtime.KindOf(err) == runtime.CannotFreeze:
			return fmt.Errorf("%w: %w", errCannotFreeze, err)
		default:
			return err
		}
	}
	return nil
}

// thaw goes on when ctx has ended, which is when it is needed most.
func thaw(ctx context.Context, freezer runtime.Freezer, pods []runtime.RunID) (err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), thawTimeout)
	defer cancel()
	for _, id := range pods {
		err = errors.Join(err, freezer.Thaw(ctx, id))
	}
	return err
}

func thawAll(ctx context.Context, rt runtime.Runtime) error {
	freezer, ok := rt.(runtime.Freezer)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, thawTimeout)
	defer cancel()
	pods, err := freezer.Frozen(ctx)
	return errors.Join(err, thaw(ctx, freezer, pods))
}

// runHooks runs hooks in turn. With stop, it ends at the first that fails.
func runHooks(ctx context.Context, rt runtime.Runtime, hooks []core.BackupHook, when string, stop bool) (failed error) {
	for _, h := range hooks {
		if err := runHook(ctx, rt, h); err != nil {
			failed = errors.Join(failed, fmt.Errorf("the hook %s the backup, in container %s of %s: %w", when, h.Container, h.Pod, err))
		}
		if failed != nil && stop {
			break
		}
	}
	return failed
}

func runHook(ctx context.Context, rt runtime.Runtime, h core.BackupHook) error {
	ctx, cancel := context.WithTimeoutCause(ctx, hookTimeout, fmt.Errorf("it was killed after %v", hookTimeout))
	defer cancel()
	said := &tail{}
	// Its standard output is not kept: that is where a dump goes if the hook forgets to redirect it.
	code, err := rt.Exec(ctx, h.Run, h.Container, runtime.ExecOptions{Command: h.Command, Stdout: io.Discard, Stderr: said})
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err == nil && code != 0:
		return errors.New(strings.TrimSuffix(fmt.Sprintf("it exited with code %d: %s", code, said), ": "))
	}
	return err
}

// tail keeps the end of what is written to it, which is where programs say why they give up.
type tail struct {
	mu   sync.Mutex // a runtime may still be writing when Exec returns
	kept []byte
}

func (t *tail) Write(data []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.kept = append(t.kept, data[max(0, len(data)-saidMax):]...)
	t.kept = t.kept[max(0, len(t.kept)-saidMax):]
	return len(data), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.TrimSpace(string(t.kept))
}
