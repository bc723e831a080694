package tree

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"holon/testnet/testenv"
)

// The test binary is also the helper, and a node without root.
func TestMain(m *testing.M) {
	RunHelper()
	if len(os.Args) > 1 && os.Args[1] == "rootless" {
		if err := rootlessNode(os.Args[2], os.Args[3]); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		return
	}
	testenv.IsolateRoot()
	m.Run()
}

func rootlessNode(verb, dir string) (err error) {
	ctx := context.Background()
	switch verb {
	case "import":
		_, err = Import(ctx, dir, os.Stdin)
	case "export":
		_, err = Export(ctx, dir, os.Stdout)
	case "receive":
		err = Receive(ctx, script{os.Stdin, os.Stdout}, dir)
	}
	return err
}

const (
	nobody      = 65534
	subordinate = 200_000 // the first of nobody's
)

// asNobody prepares rootlessNode in a mount namespace in which nobody has the given subordinate IDs.
func asNobody(t *testing.T, ids, verb, dir string) *exec.Cmd {
	work := t.TempDir()
	self, err := os.Executable()
	must(t, err, os.WriteFile(work+"/ids", []byte(ids), 0o644))
	program, err := os.Open(self) // nobody may not enter its directory
	must(t, err)
	t.Cleanup(func() { program.Close() })
	cmd := exec.Command("sh", "-ec", `mount --bind $1 /etc/subuid; mount --bind $1 /etc/subgid
		exec setpriv --reuid nobody --regid 65534 --clear-groups /proc/self/fd/3 rootless $2 .`, "sh", work+"/ids", verb)
	cmd.Dir, cmd.ExtraFiles, cmd.SysProcAttr = dir, []*os.File{program}, &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	return cmd
}

var nobodysIDs = fmt.Sprintf("nobody:%d:65536\n", subordinate)

func nobodysDir(t *testing.T, path string) string {
	must(t, os.Mkdir(path, 0o755), os.Chown(path, nobody, nobody))
	return path
}

// podsVolume is a sample that a rootless pod could have made. Its top stays open to all, as the node's working directory.
func podsVolume(t *testing.T) string {
	testenv.Need(t, testenv.Time, testenv.Root, testenv.Namespaces, testenv.Program("newuidmap", "setpriv", "unshare"))
	dir := sample(t)
	must(t,
		os.Remove(dir+"/null"), unix.Lremovexattr(dir+"/dangling", "trusted.link"), os.Chown(dir+"/big", 65000, 33), os.Chmod(dir, 0o755),
		unix.Setxattr(dir+"/big", "security.capability", []byte("\x01\x00\x00\x02\x00\x04\x00\x00"+strings.Repeat("\x00", 12)), 0),
		os.Chown(dir+"/a/b/file", 70, 70), os.Chmod(dir+"/-first", 0),
	)
	return dir
}

// wantSameThroughTar compares a rootless node's directory with an original, by way of its export.
func wantSameThroughTar(t *testing.T, original, dir string) {
	t.Helper()
	archive, err := asNobody(t, nobodysIDs, "export", dir).Output()
	if err != nil {
		t.Fatalf("export: %v: %.500q", err, archive[max(0, len(archive)-500):])
	}
	disk, _ := ownDisk(t)
	_, back := pair(t, disk)
	_, err = Import(t.Context(), back, bytes.NewReader(archive))
	must(t, err)
	wantSame(t, original, back)
}

func TestWithoutRootOwnersAreThoseOfThePod(t *testing.T) {
	from := podsVolume(t)
	disk, _ := ownDisk(t)
	to := nobodysDir(t, disk+"/to")
	var archive bytes.Buffer
	_, err := Export(t.Context(), from, &archive)
	must(t, err)
	cmd := asNobody(t, nobodysIDs, "import", to)
	cmd.Stdin = &archive
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("import: %v: %s", err, out)
	}
	for path, want := range map[string]uint32{"a/b/file": subordinate + 69, "a.txt": nobody} { // as Podman maps them
		var st unix.Stat_t
		if must(t, unix.Stat(to+"/"+path, &st)); st.Uid != want || st.Gid != want {
			t.Errorf("%s belongs to %d:%d, want %d", path, st.Uid, st.Gid, want)
		}
	}
	wantSameThroughTar(t, from, to)

	out, _ := asNobody(t, "", "export", to).Output()
	if !bytes.Contains(out, []byte("give the user a range in /etc/subuid")) {
		t.Errorf("without subordinate IDs it says %.500q", out)
	}
	must(t, os.Chown(to+"/a.txt", 5, 5))
	if out, _ := asNobody(t, nobodysIDs, "export", to).Output(); !bytes.Contains(out, []byte(`"a.txt": its owner 5:5 is neither`)) {
		t.Errorf("of another user's file it says %.500q", out)
	}
}

func TestAVolumeMovesToANodeWithoutRoot(t *testing.T) {
	from := podsVolume(t)
	disk, _ := ownDisk(t)
	to := nobodysDir(t, disk+"/to")
	near, far := net.Pipe()
	cmd := asNobody(t, nobodysIDs, "receive", to)
	cmd.Stdin, cmd.Stdout = far, far
	must(t, cmd.Start())
	l := &link{NewSender(near, from, t.TempDir()), t, near, func() error { near.Close(); return cmd.Wait() }}
	defer l.hangUp()
	must(t, writeAt(from+"/a/b/large", 0, random(1, largeSize)))
	l.pass()
	must(t, // all in a directory of another user
		os.Rename(from+"/a/b/large", from+"/a/b/renamed"), os.Link(from+"/a/b/file", from+"/a/b/link"), os.Mkdir(from+"/a/b/new", fs.ModePerm),
		writeAt(from+"/a/b/file", 0, []byte("new")),
	)
	l.pass()
	must(t, os.Remove(from+"/a/b/new"))
	l.finish()
	wantSameThroughTar(t, from, to)
}

// Where namespaces are forbidden, unshare fails and leaves behind the child that was to write the maps of IDs.
func TestARefusedNamespaceIsAnErrorAndNoHang(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/unshare", []byte("#!/bin/sh\nsleep 1000 &\necho unshare failed >&2\nexit 1\n"), 0o700))
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	_, err := startHelper()
	wantError(t, err, "unshare failed")
}
