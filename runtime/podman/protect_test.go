//go:build remote

package podman

import (
	"context"
	"errors"
	"testing"

	"holon/runtime"
	"holon/testnet/testenv"
)

func TestNothingStartsUnprotected(t *testing.T) {
	testenv.Need(t, realPodman, testenv.Root)
	r := newRuntime(t, "protect", "n1")
	spec := pod(t, r, "protect", "exit 0")
	refusal, told := errors.New("not yet"), ""
	guarded := spec
	guarded.Protect = func(_ context.Context, ip string) error { told = ip; return refusal }
	err := r.EnsurePod(t.Context(), guarded)
	s, _ := status(t, r, spec.ID)
	if !errors.Is(err, refusal) || told == "" || told != s.IP || len(s.Containers) > 0 && s.Containers[0].State != runtime.Created {
		t.Fatalf("%v; it told %q, and the pod is %+v", err, told, s)
	}
	ensure(t, r, spec)
	awaitState(t, r, spec.ID, 0, runtime.Exited)
	if err := r.StartContainer(t.Context(), guarded, spec.Containers[0].Name, 1); !errors.Is(err, refusal) {
		t.Errorf("a restart, which after a reboot has another address: %v", err)
	}
}
