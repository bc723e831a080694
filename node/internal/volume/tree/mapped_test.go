package tree

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"holon/testnet/testenv"
)

// mapFile maps a file for writing, reads from it as a program would first, and keeps no descriptor.
func mapFile(t *testing.T, path string) []byte {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	must(t, err)
	defer f.Close()
	page, err := unix.Mmap(int(f.Fd()), 0, 1, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	must(t, err)
	if page[0] == 0 {
		t.Fatal("the file is empty")
	}
	return page
}

// ext4 stands in for a file system like ZFS, which behaves well and is not known to.
func TestAFileSystemIsTried(t *testing.T) {
	testenv.Need(t, testenv.That("a disk of its own", disks()))
	disk, _ := ownDisk(t)
	for name, c := range map[string]struct {
		dir   string
		clean cleaner
		works bool
	}{
		"ext4":                     {disk, writeBack, true},
		"ext4 without a writeback": {disk, func(int) error { return nil }, false},
		"tmpfs":                    {smallDisk(t, t.TempDir(), "1m"), writeThrough, false},
	} {
		top, err := openTop(c.dir)
		must(t, err)
		before, _ := stat(top)
		if err := tryCleaner(direct{}, top, c.clean); (err == nil) != c.works {
			t.Errorf("%s: %v", name, err)
		}
		if after, _ := stat(top); after.Ctime != before.Ctime {
			t.Errorf("%s: the directory has changed", name)
		}
		unix.Close(top)
	}
}

func TestAWatchMissesNoChangeWhereTimesTellNothing(t *testing.T) {
	dir := smallDisk(t, t.TempDir(), "1m")
	at := func(name string) string { return filepath.Join(dir, name) }
	must(t, os.Mkdir(at("sub"), 0o700), os.Mkdir(at("moved"), 0o700))
	for _, name := range []string{"idle", "sub/idle", "mapped", "sub/unmapped", "briefly", "linked", "moved/briefly", "cut"} {
		must(t, os.WriteFile(at(name), []byte("before"), 0o600))
	}
	must(t, os.Link(at("linked"), at("sub/link")))
	mapped, unmapped := mapFile(t, at("mapped")), mapFile(t, at("sub/unmapped"))
	defer unix.Munmap(mapped)

	var wt Watch
	defer wt.Close()
	walk := func(again bool) (untouched []string) {
		w := newWalker(direct{})
		w.watch, w.first, w.again, w.settled = &wt, !again, again, 0
		must(t, w.walk(t.Context(), dir, func(e *Entry, _ Opener) error {
			if e.Untouched || e.Stable {
				untouched = append(untouched, e.Path)
			}
			return nil
		}))
		return untouched
	}
	walk(false)
	mapped[0], unmapped[0] = 1, 1
	must(t, unix.Munmap(unmapped), os.Rename(at("moved"), at("renamed")), os.WriteFile(at("cut"), nil, 0o600))
	for _, name := range []string{"briefly", "linked", "renamed/briefly"} {
		page := mapFile(t, at(name))
		page[0] = 1
		must(t, unix.Munmap(page))
	}
	if got, want := walk(true), []string{"idle", "sub/idle"}; !slices.Equal(got, want) {
		t.Errorf("%q count as unchanged, want %q", got, want)
	}
}
