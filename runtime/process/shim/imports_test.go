package shim

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// TestImports keeps out what would make every shim larger or slower to start.
func TestImports(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	libraries := []string{"golang.org/x/sys/unix", "github.com/moby/sys/mountinfo"}
	for path := range strings.FieldsSeq(string(out)) {
		root, _, _ := strings.Cut(path, "/")
		heavy := slices.Contains([]string{"crypto", "log", "regexp", "text"}, root)
		if heavy || strings.Contains(root, ".") && !slices.Contains(libraries, path) {
			t.Errorf("the shim depends on %s", path)
		}
	}
}
