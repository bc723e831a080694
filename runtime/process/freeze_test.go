package process

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"holon/runtime"
	"holon/runtime/internal/freezer"
	"holon/runtime/runtimetest"
	"holon/testnet/testenv"
)

// hasFreezer reports whether a node of this test can freeze its pods.
func hasFreezer(dir string) bool {
	c := findCgroups(dir)
	c.prepare()
	_, ok := freezer.Among(c.track)
	return c.track != "" && ok || c.freezer != ""
}

// onlyV1 makes a Runtime use what a host without cgroup v2 has.
func onlyV1(t *testing.T, r *Runtime) {
	mounts := cgroupMounts()
	if mounts["freezer"] == "" || mounts["pids"] == "" {
		t.Skip("this is about hosts with the freezer of cgroup v1") // which cannot be installed
	}
	testenv.Need(t, testenv.Root, testenv.That("to make cgroups", unix.Access(mounts["freezer"], unix.W_OK)))
	r.cgroups = findCgroups(r.cfg.Dir)
	tree, _ := filepath.Rel(mounts["freezer"], r.cgroups.freezer)
	r.cgroups.track, r.cgroups.v2, r.cgroups.limits = filepath.Join(mounts["pids"], tree), false, false
	r.cgroups.prepare()
	track := r.cgroups.track
	t.Cleanup(func() { removeCgroup(track); os.Remove(filepath.Dir(track)) })
}

func TestFreezeWithCgroupV1(t *testing.T) {
	runtimetest.FreezerConformance(t, func(t *testing.T) runtimetest.Fixture {
		f := fixture(t, nil)
		usual := f.New
		f.New = func() runtime.Runtime {
			r := usual().(*Runtime)
			onlyV1(t, r)
			return r
		}
		return f
	})
}

// In cgroup v1 a frozen process outlives SIGKILL.
func TestKillEndsAFrozenPod(t *testing.T) {
	cfg := testConfig(t)
	cleaned(t, cfg.Dir)
	r := open(t, cfg)
	onlyV1(t, r)
	spec := runtime.Spec{ID: "frozen", Name: "frozen", Containers: []runtime.Container{{Name: "main", Command: []string{"/bin/sleep", "1000"}}}}
	if err := r.EnsurePod(t.Context(), spec); err != nil {
		t.Fatal(err)
	}
	if err := r.Freeze(t.Context(), spec.ID); err != nil {
		t.Fatal(err)
	}
	r.Close()
	if err := Kill(cfg.Dir); err != nil {
		t.Fatal(err)
	}
	if ids, err := r.Frozen(t.Context()); err != nil || len(ids) > 0 {
		t.Errorf("after Kill, Frozen returns %v, %v", ids, err)
	}
}
