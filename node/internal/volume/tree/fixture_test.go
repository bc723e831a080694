package tree

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holon/testnet/testenv"
)

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func wantError(t testing.TB, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got error %v, want one with %q", err, text)
	}
}

// tempDir is t.TempDir for trees with read-only directories.
func tempDir(t testing.TB) string { return tempDirIn(t, t.TempDir()) }

func tempDirIn(t testing.TB, above string) string {
	dir, err := os.MkdirTemp(above, "")
	must(t, err)
	t.Cleanup(func() {
		defer os.RemoveAll(dir)
		filepath.WalkDir(dir, func(path string, e fs.DirEntry, _ error) error {
			if e != nil && e.IsDir() {
				os.Chmod(path, 0o700)
			}
			return nil
		})
	})
	return dir
}

func random(seed byte, n int) []byte {
	p := make([]byte, n)
	rand.NewChaCha8([32]byte{seed}).Read(p)
	return p
}

func writeAt(path string, offset int64, p []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(p, offset)
	return errors.Join(err, f.Close())
}

// acl is user::rwx, user:7:r-x, group::r-x, mask::r-x, other::---, as Linux stores it.
const acl = "\x02\x00\x00\x00" + "\x01\x00\x07\x00\xff\xff\xff\xff" + "\x02\x00\x05\x00\x07\x00\x00\x00" +
	"\x04\x00\x05\x00\xff\xff\xff\xff" + "\x10\x00\x05\x00\xff\xff\xff\xff" + "\x20\x00\x00\x00\xff\xff\xff\xff"

// sample makes a directory with every kind of file and attribute.
func sample(t testing.TB) string {
	dir := tempDir(t)
	at := func(path string) string { return filepath.Join(dir, path) }
	long := "a/" + strings.Repeat("long", 50)
	must(t,
		os.MkdirAll(at("a/b"), 0o750), os.Mkdir(at("empty"), 0o700), os.Mkdir(at("read-only"), 0o755),
		os.WriteFile(at("a/b/file"), []byte("text"), 0o640), os.WriteFile(at("a.txt"), nil, 0o600), os.WriteFile(at("-first"), []byte("1"), 0o644),
		os.WriteFile(at("big"), random(1, 700_001), 0o644), os.WriteFile(at("zeros"), make([]byte, 100_000), 0o644),
		os.WriteFile(at("caf\xe9 \n\xff"), []byte("latin"), 0o644), os.WriteFile(at(long), []byte("long"), 0o644),
		os.WriteFile(at("read-only/file"), []byte("kept"), 0o444), os.Chmod(at("read-only"), 0o555),
		writeAt(at("sparse\xe9"), 1<<20+4096, random(2, 5000)), writeAt(at("sparse\xe9"), 3<<20, random(3, 70_000)), os.Truncate(at("sparse\xe9"), 8<<20+1),
		writeAt(at("a/tail"), 1<<20, []byte("end")), writeAt(at("hole"), 0, nil), os.Truncate(at("hole"), 1<<20),
		os.Link(at("a/b/file"), at("hard")), os.Link(at("a/b/file"), at("a/hard")),
		os.Symlink("/no/where\xff", at("dangling")), os.Symlink("a/b", at("link")), os.Link(at("link"), at("link2")),
		unix.Mkfifo(at("fifo"), 0o620), os.Chmod(at("empty"), 0o777|fs.ModeSticky),
		unix.Setxattr(at("big"), "user.a=b%", []byte("\x00\xff\n"), 0), unix.Setxattr(at("a"), "user.dir", []byte("d"), 0),
		unix.Setxattr(at("sparse\xe9"), "user.sparse", []byte("s"), 0),
		os.Chtimes(at("a"), time.Time{}, time.Unix(1e9, 123456789)), os.Chtimes(at("a.txt"), time.Time{}, time.Unix(0, 0)),
	)
	if testenv.Root() == nil {
		testenv.Need(t, testenv.That("trusted attributes, which root in a container lacks", unix.Lsetxattr(at("dangling"), "trusted.link", []byte("l"), 0)))
		netBindService := "\x01\x00\x00\x02\x00\x04\x00\x00" + strings.Repeat("\x00", 12)
		must(t,
			os.Chown(dir, 999, 998), os.Chown(at("a/b"), 70, 70), os.Lchown(at("dangling"), 5, 6), os.Chown(at("big"), 3_000_000, 33),
			unix.Setxattr(at("big"), "security.capability", []byte(netBindService), 0),
			unix.Setxattr(at("a"), "system.posix_acl_default", []byte(acl), 0), unix.Setxattr(at("zeros"), "system.posix_acl_access", []byte(acl), 0),
			unix.Mknod(at("null"), unix.S_IFCHR|0o666, int(unix.Mkdev(1, 3))),
		)
	}
	must(t, os.Chmod(at("big"), 0o755|fs.ModeSetuid|fs.ModeSetgid), os.Chmod(dir, 0o750))
	return dir
}

// listing describes a directory in lines of text, without the help of the code under test.
func listing(t testing.TB, dir string) (lines []string) {
	t.Helper()
	first := map[uint64]string{}
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		st, name := info.Sys().(*syscall.Stat_t), strings.TrimPrefix(path, dir)
		if first[st.Ino] == "" {
			first[st.Ino] = name
		}
		target, _ := os.Readlink(path)
		line := fmt.Sprintf("%q = %q %v %d:%d %d %q %d", name, first[st.Ino], info.Mode(), st.Uid, st.Gid, info.ModTime().UnixNano(), target, st.Rdev)
		if info.Mode().IsRegular() {
			content, err := os.ReadFile(path)
			must(t, err)
			line += fmt.Sprintf(" %d %.6x", len(content), sha256.Sum256(content))
		}
		buf := make([]byte, 4096)
		n, err := unix.Llistxattr(path, buf)
		must(t, err)
		for _, xattr := range slices.Sorted(strings.SplitSeq(string(buf[:n]), "\x00")) {
			if n, err := unix.Lgetxattr(path, xattr, buf); err == nil {
				line += fmt.Sprintf(" %s=%q", xattr, buf[:n])
			}
		}
		lines = append(lines, line)
		return nil
	}))
	return lines
}

func wantSame(t testing.TB, original, copied string) {
	t.Helper()
	wantListing(t, listing(t, original), copied)
}

func wantListing(t testing.TB, want []string, dir string) {
	t.Helper()
	got := listing(t, dir)
	for _, line := range want {
		if !slices.Contains(got, line) {
			t.Errorf("missing: %s", line)
		}
	}
	for _, line := range got {
		if !slices.Contains(want, line) {
			t.Errorf("extra:   %s", line)
		}
	}
	if t.Failed() {
		t.FailNow()
	}
}

// wantHoles checks that a copy of sample has its holes, and no others.
func wantHoles(t testing.TB, dir string) {
	t.Helper()
	for name, limits := range map[string][2]int64{"sparse\xe9": {75_000, 96 << 10}, "hole": {0, 4096}, "a/tail": {3, 8192}, "zeros": {100_000, 1 << 20}} {
		var st unix.Stat_t
		must(t, unix.Stat(filepath.Join(dir, name), &st))
		if used := st.Blocks * 512; used < limits[0] || used > limits[1] {
			t.Errorf("%q takes %d bytes of disk, want %d to %d", name, used, limits[0], limits[1])
		}
	}
}

// smallDisk mounts a tmpfs of a size such as "8m".
func smallDisk(t testing.TB, dir, size string) string {
	testenv.Need(t, testenv.Root, testenv.Mounts)
	must(t, unix.Mount("tmpfs", dir, "tmpfs", 0, "size="+size))
	t.Cleanup(func() { unix.Unmount(dir, unix.MNT_DETACH) })
	return dir
}

func addFile(w *Writer, path string, content []byte) error {
	return w.Add(&Entry{Path: path, Mode: 0o644, Size: int64(len(content))}, bytes.NewReader(content))
}

func newWriter(t testing.TB, dir string) *Writer {
	w, err := NewWriter(dir)
	must(t, err)
	t.Cleanup(w.Abort)
	return w
}

// disks is the need of a test for which ownDisk has to be a real one.
func disks() error {
	return testenv.Missing(testenv.Root, testenv.Mounts, testenv.LoopDevices, testenv.Program("mkfs.ext4", "mount"))
}

// ownDisk mounts an ext4 that no other test writes to, so that syncs are quick. Where it cannot, the first tier gets an ordinary directory.
func ownDisk(t testing.TB) (dir, image string) {
	if !testenv.System() && disks() != nil {
		return tempDir(t), ""
	}
	image = filepath.Join(smallDisk(t, t.TempDir(), "512m"), "image")
	must(t, writeAt(image, 0, nil), os.Truncate(image, 256<<20))
	command(t, "mkfs.ext4", "-q", "-b4096", "-I256", image)
	return mountImage(t, image), image
}

func mountImage(t testing.TB, image string) string {
	dir := t.TempDir()
	command(t, "mount", "-o", "loop,commit=600", image, dir)
	t.Cleanup(func() { unix.Unmount(dir, unix.MNT_DETACH) })
	return dir
}

func command(t testing.TB, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", name, err, out)
	}
}

// pair makes the directories of an original and its copy.
func pair(t testing.TB, dir string) (from, to string) {
	from, to = filepath.Join(dir, "from"), filepath.Join(dir, "to")
	must(t, os.Mkdir(from, 0o755), os.Mkdir(to, 0o755))
	return from, to
}
