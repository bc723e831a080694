package backup

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/node/core"
)

func TestABackupHasNeitherTheNodesKeysNorATarget(t *testing.T) {
	top := t.TempDir()
	s := &session{cfg: &SaverConfig{Node: "n1", DataDir: filepath.Join(top, "lib/holon")}}
	for _, c := range []struct{ dir, file, url, want string }{
		{top + "/lib", "", "s3:host/bucket", "[holon] <nil>"},
		{"/", "", "s3:host/bucket", "[" + top[1:] + "/lib/holon "},
		{top + "/lib/holon", "", "s3:host/bucket", "is the node's data directory"},
		{top + "/srv", "", "dir:n1:" + top + "/srv/backups", "[backups] <nil>"},
		{top + "/srv", "", "dir:n1:" + top + "/srv", "or a target"},
		{top + "/srv", "", "dir:n2:" + top + "/srv/backups", "[] <nil>"},
		{top + "/li", "", "dir:n1:" + top + "/lie", "[] <nil>"},
		{top + "/other", "", "s3:host/bucket", "[backups] <nil>"},
		{top + "/srv", "app.db", "s3:host/bucket", "app.db is missing"},
	} {
		order := &core.BackupOrder{File: c.file, Spec: state.BackupTargetSpec{URL: c.url}, URLs: []string{"dir:n1:" + top + "/other/backups"}}
		part, err := s.part(c.dir, order)
		if got := fmt.Sprint(part.Except, " ", err); !strings.Contains(got, c.want) {
			t.Errorf("%s to %s leaves out %s, want %s", c.dir, c.url, got, c.want)
		}
	}
}
