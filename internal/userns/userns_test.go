package userns

import (
	"os"
	"path/filepath"
	"testing"
)

func TestRunEndsWhereNamespacesAreForbidden(t *testing.T) {
	dir := t.TempDir()
	const refused = "#!/bin/sh\nsleep 100000 &\necho not permitted >&2\nexit 1\n"
	if err := os.WriteFile(filepath.Join(dir, "unshare"), []byte(refused), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	if err := Run("true"); err == nil || err.Error() != "not permitted" {
		t.Errorf("got %v; want the refusal", err)
	}
}
