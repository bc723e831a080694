package runtime

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"holon/testnet/testenv"
)

func TestWhatAnFSGroupOpens(t *testing.T) {
	for _, c := range []struct {
		users      []uint32
		owner      uint32
		dir        bool
		mode, want uint32
	}{
		{[]uint32{7}, 0, false, 0o500, 0o760},
		{[]uint32{7}, 8, true, 0o700, 0o2770},
		{[]uint32{8, 7}, 7, true, 0o700, 0o2700},
		{[]uint32{7}, 7, false, 0o600, 0o600},
		{nil, 7, true, 0o700, 0o2700}, // the image's user, or one that its entrypoint changes to
		{nil, 0, true, 0o755, 0o2775},
	} {
		if got := (sharing{gid: 9, users: c.users}).of(Ownership{c.mode, c.owner, 1}, c.dir); got != (Ownership{c.want, c.owner, 9}) {
			t.Errorf("%+v: %o of %d:%d", c, got.Mode, got.UID, got.GID)
		}
	}
}

func TestWhenClaimsAreShared(t *testing.T) {
	testenv.Need(t, testenv.Root) // to give files away
	kept, outside := Kept(t.TempDir()), filepath.Join(t.TempDir(), "file")
	file := filepath.Join(string(kept), "c", "deep", "file")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.MkdirAll(filepath.Dir(file), 0o700))
	must(os.WriteFile(outside, nil, 0o600))
	must(os.Symlink(outside, file+"-link"))
	must(os.WriteFile(file, nil, 0o600))
	for _, c := range []struct {
		what                             string
		readOnly, onRootMismatch, shared bool
	}{
		{"a claim to read", true, false, false},
		{"the top differs", false, true, true},
		{"the top is right", false, true, false},
		{"always", false, false, true},
	} {
		must(os.Chown(file, 0, 0))
		must(unix.Chmod(file, 0o4700))
		spec := Spec{FSGroup: new(int64(9)), FSGroupOnRootMismatch: c.onRootMismatch, Volumes: []Volume{{Claim: "c", Made: true, ReadOnly: c.readOnly}}}
		must(spec.ShareClaims(t.Context(), kept))
		info, err := os.Stat(file)
		must(err)
		if got := ownershipOf(info); (got == Ownership{0o4760, 0, 9}) != c.shared {
			t.Errorf("%s: %o of group %d", c.what, got.Mode, got.GID)
		}
	}
	if info, err := os.Stat(outside); err != nil || ownershipOf(info) != (Ownership{Mode: 0o600}) {
		t.Errorf("a link was followed out of the volume: %v, %v", info, err)
	}
}

func TestUsersOfAVolume(t *testing.T) {
	as := func(user *int64, volume string) Container {
		return Container{Security: Security{User: user}, Mounts: []Mount{{Volume: volume}}}
	}
	spec := Spec{Containers: []Container{as(new(int64(7)), "a"), as(new(int64(0)), "a"), as(new(int64(8)), "b"), as(nil, "b")}}
	if a, b := spec.usersOf("a"), spec.usersOf("b"); !slices.Equal(a, []uint32{7}) || b != nil {
		t.Errorf("users %v and %v", a, b)
	}
}

func TestTheDirectoriesOfFilesHaveTheGroup(t *testing.T) {
	testenv.Need(t, testenv.Root) // to give files away
	defer unix.Umask(unix.Umask(0o077))
	dir := t.TempDir()
	if err := WriteFiles(dir, []File{{Path: "a/b"}}, new(int64(9))); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{dir, dir + "/a"} {
		if info, err := os.Stat(path); err != nil || ownershipOf(info) != (Ownership{0o2755, 0, 9}) {
			t.Errorf("%s: %+v, %v", path, info, err)
		}
	}
}
