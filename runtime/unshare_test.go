package runtime

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRemovalEndsWhereNamespacesAreForbidden(t *testing.T) {
	dir := t.TempDir()
	const refused = "#!/bin/sh\nsleep 100000 &\necho not permitted\nexit 1\n"
	if err := os.WriteFile(filepath.Join(dir, "unshare"), []byte(refused), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	if said, err := removeAsMappedRoot(t.TempDir()); err == nil || !strings.Contains(string(said), "not permitted") {
		t.Errorf("got %q, %v; want the refusal", said, err)
	}
}
