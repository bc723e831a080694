package datadir

import (
	"path/filepath"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// A loopDisk is a real file system in a file, with a data directory on it.
type loopDisk struct {
	t           *testing.T
	image, root string
}

func newLoopDisk(t *testing.T, fileSystem string) *loopDisk {
	d := &loopDisk{t: t, image: filepath.Join(t.TempDir(), "image"), root: t.TempDir()}
	d.run(`truncate -s 300M "$image"; mkfs.` + fileSystem + ` -q "$image"; mount -o loop "$image" "$root"`)
	t.Cleanup(func() { d.run(`umount "$root"`) })
	d.run(`mkdir "$root/data"`)
	return d
}

func (d *loopDisk) dir() string { return filepath.Join(d.root, "data") }

func (d *loopDisk) run(script string) {
	d.t.Helper()
	if err := testenv.Script("image='" + d.image + "' root='" + d.root + "'; " + script)(); err != nil {
		d.t.Fatal(err)
	}
}

// powerCut goes on with what had reached the disk, so the next mount has to replay the journal.
func (d *loopDisk) powerCut() {
	d.t.Helper()
	d.run(`cp --sparse=always "$image" "$image.cut"; umount "$root"; mv "$image.cut" "$image"; mount -o loop "$image" "$root"`)
}

// onEachFileSystem runs a test on those that can tell two files with one inode number apart.
func onEachFileSystem(t *testing.T, test func(t *testing.T, fileSystem string)) {
	for _, fileSystem := range []string{"ext4", "xfs", "btrfs"} {
		t.Run(fileSystem, func(t *testing.T) {
			testenv.Need(t, testenv.Time, testenv.Root, testenv.LoopDevices, testenv.Program("mkfs."+fileSystem))
			testenv.Isolated(t, func() { test(t, fileSystem) })
		})
	}
}

func doubtAtBoot(t *testing.T, db *memory, dir string) string {
	t.Helper()
	_, start, err := Boot(db, dir, Machine{})
	if err != nil {
		t.Fatal(err)
	}
	return start.Doubt
}

// Two new file systems hand out the same inode numbers.
func TestACopyWithTheSameInodeNumberIsNoticed(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, fileSystem string) {
		db, first, second := &memory{pairs: map[string][]byte{}}, newLoopDisk(t, fileSystem), newLoopDisk(t, fileSystem)
		doubtAtBoot(t, db, first.dir())
		second.run(`cp -a '` + first.dir() + `/.' "$root/data"
			[ "$(stat -c %i "$root/data/mark")" = "$(stat -c %i '` + first.dir() + `/mark')" ]`)
		if doubt := doubtAtBoot(t, db, second.dir()); !strings.Contains(doubt, "is a copy") {
			t.Errorf("the doubt about the copy is %q", doubt)
		}
		if doubt := doubtAtBoot(t, db, second.dir()); doubt != "" {
			t.Errorf("at the boot after that: %s", doubt)
		}
	})
}

// A false alarm would cost the node its vote and its volumes.
func TestAPowerCutMakesNoCopy(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, fileSystem string) {
		db, disk := &memory{pairs: map[string][]byte{}}, newLoopDisk(t, fileSystem)
		doubtAtBoot(t, db, disk.dir())
		for _, step := range []struct {
			name string
			do   func()
		}{
			{"a power cut", disk.powerCut},
			{"two power cuts", func() { disk.powerCut(); disk.powerCut() }},
			{"a reboot", func() { disk.run(`umount "$root"; mount -o loop "$image" "$root"`) }},
			{"a new owner", func() { disk.run(`chown -R 1000:1000 "$root"`) }},
		} {
			step.do()
			if doubt := doubtAtBoot(t, db, disk.dir()); doubt != "" {
				t.Errorf("after %s: %s", step.name, doubt)
			}
		}
	})
}

// The first boot after an update finds a mark without an origin, and a kernel may refuse to give one.
func TestAMissingPartMakesNoCopy(t *testing.T) {
	whole := fileID{Inode: 12, Origin: "0badcafe"}
	for other, differs := range map[fileID]bool{
		whole: false, {}: false, {Inode: 12}: false,
		{Inode: 13}: true, {Inode: 12, Origin: "00000001"}: true,
	} {
		if whole.differs(other) != differs || other.differs(whole) != differs {
			t.Errorf("%v and %v: want differs=%t", whole, other, differs)
		}
	}
}
