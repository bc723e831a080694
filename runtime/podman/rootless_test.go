//go:build remote

package podman

import (
	"errors"
	"io/fs"
	"os"
	"testing"

	"holon/runtime"
)

// With a rootless Podman, such files belong to another user than holon's.
func TestFilesOfAnyUserGoWithThePod(t *testing.T) {
	r := newRuntime(t, "anyuser", "n1")
	spec := pod(t, r, "anyuser", "mkdir /data/own && touch /data/own/file")
	spec.Volumes = []runtime.Volume{{Name: "data"}}
	spec.Containers[0].Mounts = []runtime.Mount{{Volume: "data", Path: "/data"}}
	spec.Containers[0].Security.User = new(int64(1000))
	ensure(t, r, spec)
	if c := awaitState(t, r, spec.ID, 0, runtime.Exited); c.ExitCode != 0 {
		t.Fatalf("it wrote nothing: %+v", c)
	}
	if err := r.StopPod(t.Context(), spec.ID, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(r.cfg.runDir(spec.ID)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("its directory stays: %v", err)
	}
}
