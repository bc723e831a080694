package restic

import (
	"os"
	"path/filepath"
	"testing"
)

func TestHolesAndLinksTakeNoRoom(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file, holes := filepath.Join(dir, "file"), filepath.Join(dir, "holes")
	must(t, os.WriteFile(file, make([]byte, 1<<20), 0o600), os.Link(file, file+"2"), os.WriteFile(holes, nil, 0o600), os.Truncate(holes, 16<<20))
	r, _ := inMemory(t)
	if bytes := got(r.Footprint(t.Context(), save(t, r, dir).ID))(t); bytes > 1<<20+64<<10 {
		t.Errorf("it takes %d bytes", bytes)
	}
}
