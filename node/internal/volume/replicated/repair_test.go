package replicated

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"holon/node/core"
	"holon/node/disk"
	"holon/testnet/testenv"
)

func TestMountedVolumeFillsUpTurnsReadOnlyAndIsRepaired(t *testing.T) {
	e := newEngine(t)
	why := e.Dirs.Unable()
	testenv.Need(t, testenv.Time, testenv.FullSpeed, testenv.Root, testenv.FUSE, testenv.Program("debugfs"), testenv.That("to mount images", testenv.Unless(why == "", why)))
	d := start(t, e, core.Host{}, "16Mi")
	must(t, d.Store().Create(t.Context(), first))
	dir := d.mount(first, 1)
	path := func(name string) string { return filepath.Join(dir, name) }
	flawed := func(kind string) {
		t.Helper()
		d.eventually(kind, func(r *disk.Report) bool { d.Look(); return stateOf(r, first).Flaw.Kind == kind })
	}
	unmount := func(term uint64) {
		d.Order([]disk.Order{{Volume: first, Serial: 9, Role: disk.Primary, Term: term}})
		d.eventually("the unmount", func(r *disk.Report) bool { return stateOf(r, first).Mount == disk.Unmounted })
	}
	must(t, errors.Join(os.Mkdir(path("old"), 0o755), os.WriteFile(path("kept"), []byte("1"), 0o600)))
	if err := os.WriteFile(path("all"), make([]byte, 16<<20), 0o600); !errors.Is(err, unix.ENOSPC) {
		t.Fatalf("filling it ends with %v", err)
	}
	flawed(disk.Full)
	must(t, os.Remove(path("all")))
	flawed("")

	unmount(1)
	must(t, exec.Command("debugfs", "-w", "-R", "zap_block -f /data/old -p 85 0", e.Dirs.ImageFile(first)).Run())
	d.mount(first, 2)
	if _, err := os.Stat(path("old/x")); !errors.Is(err, unix.EBADMSG) {
		t.Fatalf("the damaged directory answers %v", err)
	}
	flawed(disk.ReadOnly)
	unmount(2)
	d.Order([]disk.Order{{Volume: first, Serial: 3, Role: disk.Primary, Term: 3, Mount: true}})
	flawed(disk.Damaged)

	_, err := d.Repair(t.Context(), first, func(int64) {}, func(adopt func(context.Context, string) error) error { return adopt(t.Context(), second) })
	must(t, err)
	dir = d.mount(second, 1)
	if text, err := os.ReadFile(path("kept")); string(text) != "1" || !stateOf(d.last.Load(), first).Usable() {
		t.Errorf("its file has %q (%v), and the images are %+v", text, err, d.last.Load().Volumes)
	}
	must(t, os.WriteFile(path("old/x"), nil, 0o600))
}
