package runtimetest

import (
	"errors"
	"testing"
	"time"

	"holon/runtime"
)

func TestTimeStandsInAFrozenPod(t *testing.T) {
	h := NewHost(HostConfig{Program: func(runtime.Spec, runtime.Container, int) (Program, error) {
		return Program{RunFor: 3 * time.Second, Output: []Line{{2 * time.Second, "late"}}}, nil
	}})
	spec := runtime.Spec{ID: "a", Containers: []runtime.Container{{Name: "main"}}}
	if err := errors.Join(h.Apply(0, spec), h.Freeze(time.Second, "a")); err != nil {
		t.Fatal(err)
	}
	h.CrashDaemon(5 * time.Second)
	if lines, _ := h.Log(time.Minute, "a", "main", false); len(lines) > 0 || h.Next(time.Minute) != Never || !h.IsFrozen("a") {
		t.Fatalf("the frozen pod has printed %v, and goes on at %v", lines, h.Next(time.Minute))
	}
	if err := h.Thaw(time.Minute, "a"); err != nil || h.Next(time.Minute) != time.Minute+2*time.Second {
		t.Fatalf("after Thaw (%v) the program exits at %v", err, h.Next(time.Minute))
	}
	if err := h.Freeze(time.Minute, "a"); err != nil {
		t.Fatal(err)
	}
	if h.Crash(time.Minute); h.IsFrozen("a") {
		t.Error("the pod is frozen after a power cut")
	}
	h.SetCannotFreeze(true)
	if err := h.Freeze(time.Minute, "a"); runtime.KindOf(err) != runtime.CannotFreeze {
		t.Errorf("Freeze without a freezer returns %v", err)
	}
}
