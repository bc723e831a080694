package runtime

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"holon/testnet/testenv"
)

// TestRemoveAllKeepsWhatIsMounted: of a directory of holon's, what the host has mounted
// there is unmounted and stays whole, at whatever depth and one upon the other.
func TestRemoveAllKeepsWhatIsMounted(t *testing.T) {
	testenv.Isolated(t, func() {
		host, own := t.TempDir(), t.TempDir()
		kept := filepath.Join(host, "kept")
		if err := os.WriteFile(kept, []byte("theirs"), 0o600); err != nil {
			t.Fatal(err)
		}
		link := filepath.Join(t.TempDir(), "link")
		if err := os.Symlink(own, link); err != nil {
			t.Fatal(err)
		}
		pod := filepath.Join(own, "pod")
		deep := filepath.Join(pod, "a b", "c")
		for _, at := range []string{deep, deep, pod} {
			if err := os.MkdirAll(at, 0o700); err != nil {
				t.Fatal(err)
			}
			if err := unix.Mount(host, at, "", unix.MS_BIND, ""); err != nil {
				t.Fatal(err)
			}
		}
		if err := RemoveAll(filepath.Join(link, "pod")); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Lstat(pod); !os.IsNotExist(err) {
			t.Errorf("the directory is still there: %v", err)
		}
		if text, err := os.ReadFile(kept); string(text) != "theirs" {
			t.Errorf("a mounted file is now %q (%v)", text, err)
		}
	})
}
