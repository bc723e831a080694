package backup

import (
	"path/filepath"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/node/core"
)

func TestAVolumeThatContainsTheNodesKeysOrTheTargetIsRefused(t *testing.T) {
	top := t.TempDir()
	s := &session{cfg: &SaverConfig{Node: "n1", DataDir: filepath.Join(top, "lib/holon")}}
	for _, c := range []struct{ dir, url, want string }{
		{top + "/lib", "s3:host/bucket", "data directory"},
		{"/", "s3:host/bucket", "data directory"},
		{top + "/srv", "dir:n1:" + top + "/srv/backups", "contains the target"},
		{top + "/srv", "dir:n2:" + top + "/srv/backups", ""},
		{top + "/li", "dir:n1:" + top + "/lie", ""},
	} {
		dir, err := s.source(t.Context(), &core.BackupOrder{Dir: c.dir, Spec: state.BackupTargetSpec{URL: c.url}})
		if c.want == "" && dir != c.dir || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s to %s: %v, want %q", c.dir, c.url, err, c.want)
		}
	}
}
