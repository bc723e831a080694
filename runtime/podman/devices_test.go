//go:build remote

package podman

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"holon/runtime"
)

// The devices are FUSE's by their number: opening that does nothing, and no container may by default.
func TestDevicesOfAContainer(t *testing.T) {
	r := newRuntime(t, "devices", "n1")
	file := filepath.Join(t.TempDir(), "stick")
	if err := errors.Join(unix.Mknod(file, unix.S_IFCHR, int(unix.Mkdev(10, 229))), os.Chown(file, 0, 4242), os.Chmod(file, 0o660)); err != nil {
		t.Fatal(err)
	}
	spec := pod(t, r, "devices", `(true < /dev/my/stick) 2>/dev/null && printf r; (true >> /dev/my/stick) 2>/dev/null && printf w; echo .`)
	user, plain := int64(1000), spec.Containers[0]
	cases := []struct {
		name, access, want string
		group              int64
		security           runtime.Security
	}{
		{"main", "rwm", "rw.\n", 4242, runtime.Security{User: &user}},
		{"stranger", "rwm", ".\n", 0, runtime.Security{User: &user}},
		{"reader", "r", "r.\n", 4242, runtime.Security{}},
		{"privileged", "rwm", "rw.\n", 4242, runtime.Security{Privileged: true}},
	}
	spec.Containers = nil
	for _, c := range cases {
		plain.Name, plain.Security = c.name, c.security
		plain.Devices = []runtime.Device{{Path: file, Target: "/dev/my/stick", Access: c.access, Group: c.group}}
		spec.Containers = append(spec.Containers, plain)
	}
	ensure(t, r, spec)
	for _, c := range cases {
		var log strings.Builder
		if err := r.Logs(t.Context(), spec.ID, c.name, runtime.LogOptions{Tail: -1, Follow: true}, &log); err != nil || log.String() != c.want {
			t.Errorf("%s may %q, want %q: %v", c.name, log.String(), c.want, err)
		}
	}
	gone := pod(t, r, "devicesgone", forever)
	gone.Containers[0].Devices = []runtime.Device{{Path: file + "2", Target: "/dev/stick", Access: "rwm"}}
	wantKind(t, r.EnsurePod(t.Context(), gone), runtime.BadMount, "plug it in")
}
