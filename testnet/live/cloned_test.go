package live

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"holon/testnet/testenv"
)

// TestACloneIsNamed: a copy of a machine starts beside it. Each member says so, and so do
// the two, of which one is not heard by anybody.
func TestACloneIsNamed(t *testing.T) {
	t.Parallel()
	base := t.TempDir()
	first := startDaemon(t, filepath.Join(base, "first"), loneAddress(), nil).awaitUp()
	join := func(name string) *daemon {
		return startDaemon(t, filepath.Join(base, name), loneAddress(), nil, "--name", name, "--join", first.must("token", "create")).awaitUp()
	}
	third, original := join("third"), join("box2")
	testenv.Eventually(t, "box2 is a member", func() error { return sees(third, "box2") })

	if r := command(t, "", "down", "--data-dir", original.dir); r.code != 0 {
		t.Fatal(r)
	}
	copied := filepath.Join(base, "copied")
	if err := os.CopyFS(copied, os.DirFS(original.dir)); err != nil {
		t.Fatal(err)
	}
	one, other := startDaemon(t, original.dir, loneAddress(), nil, "--name", "box2").awaitUp(), startDaemon(t, copied, loneAddress(), nil, "--name", "box2").awaitUp()
	for _, d := range []*daemon{first, third, one, other} {
		testenv.Eventually(t, "the clone is named", func() error {
			status := d.ask("status")
			// A connection comes from a twin's own address or, if the kernel chose its source, from 127.0.0.1.
			named := slices.ContainsFunc([]string{"127.0.0.1", one.ip, other.ip}, func(ip string) bool {
				return ip != d.ip && says(status, "The machine at "+ip+" ") == nil
			})
			return errors.Join(says(status, "box2 runs on two machines"), testenv.Unless(named, status))
		})
	}
}
