package shim

import (
	"os"
	"path/filepath"
	"testing"

	"holon/runtime/termlog"
)

// A program may be another user than the daemon: what it does to its directory leads its next
// attempt's message to no file of the host's, and the present one's to no other content.
func TestMessageStaysInTheDirectory(t *testing.T) {
	host, dir := t.TempDir(), t.TempDir()
	victim := filepath.Join(host, "log")
	if err := os.WriteFile(victim, []byte("of the host"), 0o600); err != nil {
		t.Fatal(err)
	}
	order := Message{Path: "d/log"}
	f, err := order.open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString("said"); err != nil {
		t.Fatal(err)
	}
	for what, do := range map[string]func() error{
		"the file":      func() error { return os.Symlink(victim, filepath.Join(dir, "d", "log")) },
		"its directory": func() error { return os.Symlink(host, filepath.Join(dir, "d")) },
	} {
		if err := os.RemoveAll(filepath.Join(dir, "d")); err != nil {
			t.Fatal(err)
		}
		if what == "the file" {
			if err := os.Mkdir(filepath.Join(dir, "d"), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		if err := do(); err != nil {
			t.Fatal(err)
		}
		if said, err := termlog.Read(f); err != nil || said != "said" {
			t.Errorf("%s leads elsewhere: it says %q (%v)", what, said, err)
		}
		if next, err := order.open(dir); err == nil {
			if said, err := termlog.Read(next); err != nil || said != "" {
				t.Errorf("%s leads elsewhere: the next attempt begins with %q (%v)", what, said, err)
			}
			next.Close()
		}
		if have, err := os.ReadFile(victim); err != nil || string(have) != "of the host" {
			t.Errorf("%s leads elsewhere: the host's file is %q (%v)", what, have, err)
		}
	}
}
