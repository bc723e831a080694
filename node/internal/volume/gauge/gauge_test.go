package gauge

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/disk"
	"holon/node/disk/agent"
	"holon/testnet/testenv"
)

func TestMain(m *testing.M) {
	testenv.IsolateRoot()
	os.Exit(m.Run())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestFlaws(t *testing.T) {
	const gi = 1 << 30
	for _, c := range []struct {
		r            Reading
		own          bool
		before, want string
	}{
		{Reading{Capacity: 100 * gi, Available: 11 * gi}, true, "", ""},
		{Reading{Capacity: 100 * gi, Available: 11 * gi}, true, disk.NearlyFull, disk.NearlyFull},
		{Reading{Capacity: 100 * gi, Available: 13 * gi}, true, disk.NearlyFull, ""},
		{Reading{Capacity: 100 * gi, Available: 9 * gi}, true, "", disk.NearlyFull},
		{Reading{Capacity: 100 * gi, Available: 9 * gi}, false, "", ""},
		{Reading{Capacity: 100 * gi, Available: gi}, false, "", disk.NearlyFull},
		{Reading{Capacity: 100 * gi, Available: 1 << 20}, false, "", disk.Full},
		{Reading{Capacity: 10 << 20, Available: 100 << 10}, true, "", disk.Full},
		{Reading{Capacity: gi, Available: gi, Inodes: 1000, InodesFree: 99}, true, "", disk.NearlyFull},
		{Reading{Capacity: gi, Available: gi, Inodes: 1000}, true, "", disk.Full},
		{Reading{Capacity: gi, ReadOnly: true}, true, "", disk.ReadOnly},
		{Reading{}, false, "", ""},
	} {
		if got := c.r.Flaw(c.own, disk.Flaw{Kind: c.before}); got.Kind != c.want {
			t.Errorf("%+v: it is %+v", c, got)
		}
	}
}

func TestTroublesAreBoundedAndNameEveryClaim(t *testing.T) {
	var volumes []Volume
	for i := range 2 * namedMax {
		volumes = append(volumes, Volume{Namespace: "shop", Claim: fmt.Sprint("c", i), Flaw: disk.Flaw{Kind: disk.NearlyFull}})
	}
	volumes[len(volumes)-1].Flaw.Kind = disk.ReadOnly
	if got := ofVolumes(volumes); len(got) != namedMax+1 || got[0].Reason != "VolumeReadOnly" || !strings.Contains(got[namedMax].Text, "shop/c10") {
		t.Errorf("the troubles are %+v", got)
	}
	e := agent.Exposure{Never: "ZFS"}
	if got := ofExposure(e, nil); len(got) != 1 || got[0].Reason != NotReserved || !strings.Contains(got[0].Text, "ZFS") {
		t.Errorf("on ZFS: %+v", got)
	}
	e.Short = []agent.Shortfall{{Volume: "v"}}
	if got := ofExposure(e, map[string]string{"v": "shop/db"}); len(got) != 1 || got[0].Reason != AtRisk || !strings.Contains(got[0].Text, "shop/db") {
		t.Errorf("on a ZFS without room: %+v", got)
	}
}

// Kernels differ in how they show that ext4 has stopped after an error.
func TestAUsersDiskFillsUpAndTurnsReadOnly(t *testing.T) {
	testenv.Need(t, testenv.Time, testenv.FullSpeed, testenv.Root, testenv.LoopDevices, testenv.Program("mkfs.ext4"))
	file, dir := filepath.Join(t.TempDir(), "ext4"), t.TempDir()
	run := func(script string) {
		t.Helper()
		if said, err := exec.Command("sh", "-ec", script, file, dir).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", script, err, said)
		}
	}
	run(`mkfs.ext4 -q -m 0 "$0" 16M; debugfs -w -R 'mkdir bad' "$0"; debugfs -w -R 'zap_block -f bad -p 85 0' "$0"; mount -o loop,ro,errors=remount-ro "$0" "$1"`)
	t.Cleanup(func() { must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	objects := cache.New(1, 0, nil)
	must(t, objects.Apply([]cache.Object{
		{Key: cache.Key{Resource: state.Claims, Namespace: "shop", Name: "db"}, Source: cache.Decoded{
			"metadata": map[string]any{"annotations": map[string]any{state.SelectedNode: "n1"}}, "spec": map[string]any{"volumeName": "usb"},
		}},
		{Key: cache.Key{Resource: state.Volumes, Name: "usb"}, Source: cache.Decoded{"spec": map[string]any{"local": map[string]any{"path": dir}}}},
	}, nil))
	w := New(Config{
		Node: "n1", Cache: objects, Exposure: func() agent.Exposure { return agent.Exposure{} },
		Locate: func(context.Context, string) (string, error) { return "", errors.ErrUnsupported },
	})
	expect := func(reason string) {
		t.Helper()
		got := append(w.look(t.Context()), state.Trouble{})[0]
		if got.Reason != reason || reason != "" && got.About != state.MakeKey(state.Claims, "shop", "db") || len(w.Volumes()) != 1 {
			t.Fatalf("want %q, have %+v of %+v", reason, got, w.Volumes())
		}
	}
	expect("")
	run(`umount "$1"; mount -o loop,errors=remount-ro "$0" "$1"; ! dd if=/dev/zero of="$1/all" bs=4k`)
	expect("VolumeFull")
	run(`rm "$1/all"; sync -f "$1"`)
	expect("")
	run(`cat "$1/bad/x" || ls "$1/bad" || true; ! touch "$1/x"`)
	expect("VolumeReadOnly")
}
