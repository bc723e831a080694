package image

import (
	"bytes"
	"crypto/rand"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holon/testnet/testenv"
)

func TestMain(m *testing.M) {
	testenv.IsolateRoot()
	os.Exit(m.Run())
}

func run(t *testing.T, line ...string) {
	t.Helper()
	if said, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %v: %s", line, err, said)
	}
}

// onDisk has the image v on a disk of 200 MiB with a file system.
func onDisk(t *testing.T, fileSystem string, size int64) Store {
	testenv.Need(t, testenv.Time, testenv.FullSpeed, testenv.Root, testenv.LoopDevices, testenv.Program("mkfs."+fileSystem))
	dir := t.TempDir()
	file, s := filepath.Join(dir, fileSystem), Store(filepath.Join(dir, "disks"))
	must(t, errors.Join(os.WriteFile(file, nil, 0o600), os.Truncate(file, 200<<20), os.Mkdir(string(s), 0o700)))
	run(t, "mkfs."+fileSystem, "-q", file)
	run(t, "mount", "-o", "loop", file, string(s))
	t.Cleanup(func() { must(t, unix.Unmount(string(s), unix.MNT_DETACH)) })
	draft, err := s.Draft(".new-", "v", size, formatted)
	must(t, errors.Join(err, s.Adopt(draft, "v")))
	return s
}

// fillUp leaves a disk some bytes.
func fillUp(t *testing.T, s Store, left int64) (free func()) {
	f, err := os.Create(filepath.Join(string(s), "filler"))
	must(t, err)
	defer f.Close()
	unix.Syncfs(int(f.Fd()))
	for at := int64(0); s.available() > left && unix.Fallocate(int(f.Fd()), 0, at, 1<<20) == nil; at += 1 << 20 {
		must(t, f.Sync())
	}
	return func() {
		must(t, os.Remove(f.Name()))
		run(t, "sync", "-f", string(s))
	}
}

// rewrite leaves one block of each MiB alone after the first round, which keeps btrfs from freeing what it has copied.
func rewrite(m *Image) error {
	piece := make([]byte, 1<<20)
	for round := range 3 {
		for at := int64(0); at < m.Label().Size; at += int64(len(piece)) {
			rand.Read(piece)
			if err := m.Write(piece[round*4096:], at); err != nil {
				return err
			}
		}
		if err := m.Sync(); err != nil {
			return err
		}
	}
	return nil
}

func TestAnImageIsRewrittenOnAFullBtrfs(t *testing.T) {
	s := onDisk(t, "btrfs", 24<<20)
	fillUp(t, s, 0)
	m := open(t, s, "v")
	must(t, errors.Join(rewrite(m), m.Relabel(m.Label())))
	if e := s.Exposure(); len(e.Short) > 0 {
		t.Errorf("it is said to lack room: %+v", e)
	}
}

func TestAnOldImageOnBtrfsGetsItsRoomWhileItIsWritten(t *testing.T) {
	const size = 24 << 20
	s, want := onDisk(t, "btrfs", size), make([]byte, size)
	rand.Read(want[:size/2])
	run(t, "chattr", "-C", s.dir("v"))
	must(t, errors.Join(os.Remove(s.File("v")), os.WriteFile(s.File("v"), want, 0o600)))
	m := open(t, s, "v")
	free := fillUp(t, s, size/2)
	if e := s.Exposure(); len(e.Short) != 1 || e.Short[0].Cause != CopiesOnWrite || !errors.Is(m.reserve(), unix.ENOSPC) || !m.Label().Usable() {
		t.Fatalf("without room for a twin it is %+v, and %+v", m.Label(), e)
	}
	free()
	testenv.Within(t, time.Minute, "room", func() error { return testenv.Unless(s.Free() > size+8<<20, s.Free()) })

	done := make(chan error, 1)
	go func() { done <- m.reserve() }()
	for n := 0; len(done) == 0 || n < 100; n++ {
		at := n * 1021 % (size / 4096) * 4096
		rand.Read(want[at : at+4096])
		must(t, m.Write(want[at:at+4096], int64(at)))
		time.Sleep(100 * time.Microsecond)
	}
	must(t, errors.Join(<-done, m.Sync()))
	if got, err := os.ReadFile(s.File("v")); !bytes.Equal(got, want) || copiesOnWrite(m.file) {
		t.Fatalf("it has other data (%v), or is still copied on write", err)
	}
	fillUp(t, s, 0)
	must(t, rewrite(m))
}

func TestAnImageThatASnapshotSharesFailsAndComesBack(t *testing.T) {
	s := onDisk(t, "btrfs", 24<<20)
	m := open(t, s, "v")
	must(t, rewrite(m))
	run(t, "btrfs", "subvolume", "snapshot", "-r", string(s), filepath.Join(string(s), ".snapshot"))
	if e := s.Exposure(); len(e.Short) > 0 {
		t.Errorf("with room for all of it: %+v", e)
	}
	free := fillUp(t, s, 4<<20)
	if e := s.Exposure(); len(e.Short) != 1 || e.Short[0] != (Shortfall{"v", Shared, 24 << 20}) {
		t.Errorf("without: %+v", e)
	}
	if err := rewrite(m); !errors.Is(err, unix.ENOSPC) || !LackedRoom(m.Label()) {
		t.Fatalf("rewriting ends with %v", err)
	}
	m.Close()
	revive := func() error { return s.Revive("v", m.mark, m.Label(), false) }
	if revive() == nil {
		t.Error("it comes back on a full disk")
	}
	free()
	testenv.Within(t, time.Minute, "its revival", revive)
	must(t, rewrite(open(t, s, "v")))
}

func TestASparseImageGetsItsBlocks(t *testing.T) {
	s := onDisk(t, "ext4", size)
	must(t, errors.Join(os.Truncate(s.File("v"), 0), os.Truncate(s.File("v"), size)))
	before := s.owed()
	if must(t, open(t, s, "v").reserve()); before != size || s.owed() != 0 {
		t.Errorf("it lacked %d bytes, and lacks %d now", before, s.owed())
	}
}

func TestRevive(t *testing.T) {
	for _, anew := range []bool{false, true} {
		s := newStore(t, formatted)
		m := open(t, s, "v")
		sound := m.Label()
		sound.Term = 4
		must(t, m.Relabel(sound))
		m.fail(unix.EIO)
		m.Close()
		must(t, s.Revive("v", m.mark, m.Label(), anew))
		if got := open(t, s, "v").Label(); !got.Usable() || got.Term != 4 || (got.ID != sound.ID) != anew {
			t.Errorf("anew %t: %+v has become %+v", anew, sound, got)
		}
	}
	s := newStore(t, formatted)
	must(t, os.Truncate(s.File("v"), size/2))
	m := open(t, s, "v")
	if m.Close(); s.Revive("v", m.mark, m.Label(), false) == nil {
		t.Error("half of an image comes back")
	}
}
