package guard

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

const dyingDaemon = "dying-daemon"

func TestMain(m *testing.M) {
	switch {
	case len(os.Args) == 2 && os.Args[1] == ThawVerb:
		os.Exit(RunThaw())
	case len(os.Args) == 3 && os.Args[1] == dyingDaemon:
		if _, err := startThaw(context.Background(), os.Args[2], time.Hour); err != nil {
			os.Exit(complain(1, err))
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

func startThaw(ctx context.Context, dir string, after time.Duration) (dismiss func(), err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return Thaw{After: after, Files: map[string]string{filepath.Join(dir, "cgroup.freeze"): "0"}}.Start(ctx, []string{self, ThawVerb}, dir)
}

func TestPodsThawWithoutTheDaemon(t *testing.T) {
	dir := t.TempDir()
	control := filepath.Join(dir, "cgroup.freeze")
	is := func(want string) bool { text, _ := os.ReadFile(control); return string(text) == want }
	must(t, os.WriteFile(control, []byte("1"), 0o600))

	dismiss, err := startThaw(t.Context(), dir, time.Hour)
	must(t, err)
	if dismiss(); !is("1") {
		t.Fatal("a process that was dismissed has thawed")
	}

	self, err := os.Executable()
	must(t, err)
	must(t, exec.Command(self, dyingDaemon, dir).Run())
	dismiss, err = startThaw(t.Context(), dir, time.Hour) // waits until the orphan has ended
	must(t, err)
	if dismiss(); !is("0") {
		t.Error("the pod of a dead daemon is still frozen when the next one may freeze it")
	}
}
