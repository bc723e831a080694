package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holon/node/core"
	"holon/runtime"
)

// host freezes pods and runs commands, or fails as the name of the pod says.
type host struct {
	runtime.Runtime
	mu     sync.Mutex
	frozen []runtime.RunID
	ran    []string
}

func (h *host) Freeze(_ context.Context, id runtime.RunID) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if kind := runtime.Kind(id); kind == runtime.NotFound || kind == runtime.CannotFreeze {
		return &runtime.Error{Kind: kind, Op: "freeze", Err: errors.New("no")}
	}
	h.frozen = append(h.frozen, id)
	return nil
}

func (h *host) Thaw(ctx context.Context, id runtime.RunID) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if ctx.Err() == nil {
		h.frozen = slices.DeleteFunc(h.frozen, func(f runtime.RunID) bool { return f == id })
	}
	return ctx.Err()
}

func (h *host) Frozen(context.Context) ([]runtime.RunID, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.frozen), nil
}

func (h *host) count() int {
	frozen, _ := h.Frozen(context.Background())
	return len(frozen)
}

func (h *host) Exec(ctx context.Context, _ runtime.RunID, _ string, o runtime.ExecOptions) (int, error) {
	switch h.ran = append(h.ran, o.Command[0]); o.Command[0] {
	case "hang":
		<-ctx.Done()
	case "fail":
		fmt.Fprint(o.Stdout, "private rows")
		fmt.Fprint(o.Stderr, strings.Repeat("notice\n", 1000), "no space left\n")
		return 2, nil
	}
	return 0, nil
}

func TestPodsAreThawedWhateverTheReadDoes(t *testing.T) {
	const limit = 5 * time.Second
	for name, c := range map[string]struct {
		second       runtime.RunID
		takes, abort time.Duration
		frozen       time.Duration
		want         error
	}{
		"quick":                {"b", time.Second, time.Hour, time.Second, nil},
		"a pod is gone":        {runtime.RunID(runtime.NotFound), time.Second, time.Hour, time.Second, nil},
		"stuck on a disk":      {"b", time.Minute, time.Hour, limit, errTooSlow},
		"the daemon ends":      {"b", time.Minute, time.Second, time.Second, context.DeadlineExceeded},
		"one cannot be frozen": {runtime.RunID(runtime.CannotFreeze), 0, time.Hour, 0, errCannotFreeze},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := &host{}
			ctx, cancel := context.WithTimeout(t.Context(), c.abort)
			defer cancel()
			frozen, err := whileFrozen(ctx, h, []runtime.RunID{"a", c.second}, limit, func(context.Context) error {
				if h.count() == 0 {
					t.Errorf("%s: it reads while the pods run", name)
				}
				time.Sleep(c.takes) // deaf to its context
				return nil
			})
			if frozen != c.frozen || !errors.Is(err, c.want) || h.count() > 0 {
				t.Errorf("%s: frozen for %v, %v, and %d still are; want %v and %v", name, frozen, err, h.count(), c.frozen, c.want)
			}
		})
	}
}

func TestHooks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hooks := []core.BackupHook{{Command: []string{"fail"}}, {Command: []string{"hang"}}, {Command: []string{"ok"}}}
		h := &host{}
		said := fmt.Sprint(runHooks(t.Context(), h, hooks, "before", true))
		if !strings.Contains(said, "code 2") || !strings.HasSuffix(said, "no space left") || strings.Contains(said, "private") || len(said) > 2*saidMax || len(h.ran) != 1 {
			t.Errorf("before: ran %v, and says %q", h.ran, said)
		}
		h.ran = nil
		if said = fmt.Sprint(runHooks(t.Context(), h, hooks, "after", false)); !strings.Contains(said, "killed after 1h") || len(h.ran) != 3 {
			t.Errorf("after: ran %v, and says %q", h.ran, said)
		}
	})
}
