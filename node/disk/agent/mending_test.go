package agent

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"holon/node/disk"
	"holon/node/disk/agent/internal/ext4"
)

// onSmallDisk moves the images of an engine to a tmpfs. fill takes the empty half of the image away, and all other room.
func onSmallDisk(e *engine) (fill, free func()) {
	dir := filepath.Join(e.Data, ImagesName)
	must(e.t, errors.Join(os.MkdirAll(dir, 0o700), unix.Mount("tmpfs", dir, "tmpfs", 0, "size=96m")))
	e.t.Cleanup(func() { e.cut(); unix.Unmount(dir, unix.MNT_DETACH) })
	filler := filepath.Join(dir, "filler")
	return func() {
		f, err := os.OpenFile(e.ImageFile(testVolume), os.O_RDWR, 0)
		must(e.t, err)
		defer f.Close()
		must(e.t, unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, testSize/2, testSize/2))
		if err := os.WriteFile(filler, make([]byte, 96<<20), 0o600); !errors.Is(err, unix.ENOSPC) {
			e.t.Fatalf("filling the disk ends with %v", err)
		}
	}, func() { must(e.t, os.Remove(filler)) }
}

func failed(s disk.State) bool { return s.Failed != "" && s.Mount == disk.Unmounted }

var mostOfAVolume = strings.Repeat("x", testSize*11/16)

func TestMountedCopyComesBackAsAnotherOne(t *testing.T) {
	t.Parallel()
	a, b := newPrimary(t), newEngine(t, "b")
	fill, free := onSmallDisk(b)
	b.follow(a)
	a.lead(1, b.peer())
	a.await("that the copy is current", func(s disk.State) bool { return s.Copies[0].Current })
	a.unmount()
	fill()
	a.lead(1, b.peer())
	must(t, writeSynced(a.file("large"), mostOfAVolume))
	before := b.await("Failed", failed)
	b.tell(func(o *disk.Order) { *o = disk.Order{Serial: o.Serial, Revive: &disk.Revival{Anew: true}} })
	b.await("why it does not come back", func(s disk.State) bool { return failed(s) && strings.Contains(s.Problem, "still full") })
	free()
	if s := b.await("that it is back", func(s disk.State) bool { return s.Usable() }); s.ID == before.ID || s.Position != 0 {
		t.Errorf("%+v is back as %+v", before, s)
	}
	b.follow(a)
	expectEqual(t, a, b)
}

func TestMountedLastImageComesBackWithWhatWasSynced(t *testing.T) {
	t.Parallel()
	a := newEngine(t, "a")
	fill, free := onSmallDisk(a)
	draft, err := a.Draft(t.Context(), testVolume, testSize, func(string) error { return nil })
	must(t, errors.Join(err, a.change(Change{Draft: draft, To: testVolume})))
	a.lead(1)
	must(t, writeSynced(a.file("acknowledged"), "1"))
	a.unmount()
	fill()
	a.tell(func(o *disk.Order) { o.Mount = true })
	if a.await("Mounted", func(s disk.State) bool { return s.Mount == disk.Mounted || failed(s) }).Usable() && writeSynced(a.file("large"), mostOfAVolume) == nil {
		t.Fatal("a write is acknowledged that the disk has refused")
	}
	before := a.await("Failed", failed)
	free()
	a.tell(func(o *disk.Order) { o.Revive = &disk.Revival{Last: true} })
	if s := a.await("that it is back", func(s disk.State) bool { return s.Usable() }); s.ID != before.ID || s.Leads {
		t.Errorf("%+v is back as %+v", before, s)
	}
	a.lead(2)
	a.expectFile("acknowledged", "1")
}

// debugfs changes the image of an engine that is down.
func (e *engine) debugfs(request string) {
	path, err := ext4.Tool("debugfs")
	must(e.t, err)
	if said, err := exec.Command(path, "-w", "-R", request, e.ImageFile(testVolume)).CombinedOutput(); err != nil || bytes.Count(said, []byte("\n")) > 1 {
		e.t.Fatalf("debugfs: %v: %s", err, said)
	}
}

func TestMountedDamageIsCheckedAndRepaired(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		harm    []string
		refused bool
		file    string // where x is afterwards; a pattern
	}{
		"harmless":            {[]string{"ssv state 2"}, false, "old/x"},
		"a directory":         {[]string{"zap_block -f /data/old -p 85 0", "ssv state 2"}, true, "lost+found/*"},
		"the root, unnoticed": {[]string{"zap_block -f / -p 85 0"}, true, "old/x"},
	} {
		t.Run(name, func(t *testing.T) {
			a := newPrimary(t)
			a.lead(1)
			must(t, errors.Join(os.Mkdir(a.file("old"), 0o755), writeSynced(a.file("old/x"), "1")))
			a.unmount()
			if r, err := a.DraftRepaired(t.Context(), testVolume, func(int64) {}); err != nil || r.Draft != "" {
				t.Fatalf("the repair of a sound volume: %+v, %v", r, err)
			}
			for _, request := range c.harm {
				a.debugfs(request)
			}
			a.tell(func(o *disk.Order) { o.Mount = true })
			s := a.await("what the check has found", func(s disk.State) bool { return s.Mount == disk.Mounted || s.Flaw.Kind == disk.Damaged })
			if t.Log(s.Flaw.Why); (s.Mount != disk.Mounted) != c.refused {
				t.Fatalf("it is %+v", s)
			}
			if c.refused {
				a.unmount()
				before, _ := os.ReadFile(a.ImageFile(testVolume))
				r, err := a.DraftRepaired(t.Context(), testVolume, func(int64) {})
				if after, _ := os.ReadFile(a.ImageFile(testVolume)); err != nil || !bytes.Equal(before, after) {
					t.Fatalf("the repair has changed the image, or has failed: %v", err)
				}
				must(t, errors.Join(a.change(Change{From: testVolume}), a.change(Change{Draft: r.Draft, To: testVolume})))
				a.lead(1)
			}
			found, _ := filepath.Glob(filepath.Join(a.Files(testVolume), c.file))
			if len(found) != 1 {
				t.Fatalf("%s matches %v", c.file, found)
			}
			a.expectFile(strings.TrimPrefix(found[0], a.Files(testVolume)), "1")
			must(t, writeSynced(a.file("old/y"), "2"))
		})
	}
}
